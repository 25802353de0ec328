package org.keelfs.client.api;

import org.jspecify.annotations.Nullable;

/** A descriptor through which an application has a directory open. Equal for the same one. */
public interface DirectoryDescriptor {
    /**
     * Returns the flock(2) lock that the kernel has granted through this descriptor, or null if the
     * descriptor is closed. Never waits.
     */
    FileLock.@Nullable Type flock();

    /**
     * Whether it only has the same inode number, in another file system. Costs more than a look.
     */
    default boolean isForeign() {
        return false;
    }
}
