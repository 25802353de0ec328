package org.keelfs.client.activity;

import org.keelfs.model.Name;

/**
 * Handles queries about a mount, which applications make by reading special extended attributes of
 * its root.
 */
@FunctionalInterface
public interface Inspector {
    /**
     * Returns the result of a query that {@link MountInspector#isQuestion} recognizes. May block.
     *
     * @param uid the calling user
     * @param thread the calling thread
     */
    byte[] answer(Name question, int uid, int thread);

    /**
     * Implements syncfs(2): blocks until all changes of the mount are durable. Throws {@code
     * FsException} if some could not be stored.
     */
    default void syncFileSystem() {}
}
