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
     * Implements sync(2) and syncfs(2): blocks until all changes of the mount are durable. Throws
     * {@code FsException} if some could not be stored.
     *
     * @param getsErrors whether the caller can be told of earlier losses
     */
    default void syncFileSystem(boolean getsErrors) {}

    /**
     * Implements umount(2): blocks until all changes are durable, or are kept on this host.
     *
     * @param isPatient whether to wait through an outage, for a caller that can be killed
     */
    default void onUnmount(boolean isPatient) {}
}
