package org.keelfs.client.activity;

import org.keelfs.model.Name;

/** Answers questions about a mount, which programs ask as extended attributes of its root. */
@FunctionalInterface
public interface Inspector {
    /**
     * Answers a question that {@link MountInspector#isQuestion} knows. May wait.
     *
     * @param uid of the user that asks
     * @param thread that asks
     */
    byte[] answer(Name question, int uid, int thread);

    /**
     * syncfs(2): stores all changes of the mount. Waits. Throws {@code FsException} if some are not
     * stored.
     */
    default void syncFileSystem() {}
}
