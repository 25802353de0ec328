package org.keelfs.lock;

/**
 * Times and limits of the lock table.
 *
 * @param quietNs the server delegates the locks of an inode only this long after the last wait, or
 *     the last use by another session
 * @param rangesPerInodeMax ranges of one session on one inode; a hand-over must fit into one
 *     message
 * @param delegationsMax inodes whose locks one session may grant itself; each one takes 1 KiB there
 * @param bytesMax heap for new locks; one session gets half. Locks that mounts have already may
 *     take half as much again
 */
public record LockTableConfig(
        long quietNs, int rangesPerInodeMax, int delegationsMax, long bytesMax) {
    /** Ranges of one session on one inode: 400 KiB in a message. */
    public static final int RANGES_MAX = 10_000;

    /** For a cluster of state machines. Locks get a fifth of the server's heap. */
    public static LockTableConfig forHeap(long heapBytes) {
        return new LockTableConfig(2_000_000_000L, RANGES_MAX, 8_192, heapBytes / 5);
    }
}
