package org.keelfs.client.api;

/**
 * A lock as a program sees it.
 *
 * @param flock flock(2), else fcntl(2)
 * @param start first byte, from 0
 * @param end last byte; {@link Long#MAX_VALUE}: to the end of the file, however it grows
 * @param pid the id of the process with this lock, or 0 for a process of another host
 */
public record FileLock(boolean flock, Type type, long start, long end, int pid) {
    /** F_RDLCK, F_WRLCK, F_UNLCK. */
    public enum Type {
        SHARED,
        EXCLUSIVE,
        UNLOCK
    }
}
