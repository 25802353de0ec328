package org.keelfs.client.api;

/**
 * A file lock as an application sees it.
 *
 * @param flock true for flock(2), false for fcntl(2)
 * @param start the first byte, counted from 0
 * @param end the last byte, or {@link Long#MAX_VALUE} to extend to the end of the file however it
 *     grows
 * @param pid the ID of the process that holds the lock, or 0 for a process on another host
 */
public record FileLock(boolean flock, Type type, long start, long end, int pid) {
    /** F_RDLCK, F_WRLCK, F_UNLCK. */
    public enum Type {
        SHARED,
        EXCLUSIVE,
        UNLOCK
    }
}
