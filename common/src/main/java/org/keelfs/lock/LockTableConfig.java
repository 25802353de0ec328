package org.keelfs.lock;

/**
 * Times and limits of the lock table.
 *
 * @param quietNs how long after the last wait, or the last use by another session, the server may
 *     delegate the locks of an inode
 * @param rangesPerInodeMax most ranges of one session on one inode, limited because a returned
 *     delegation must fit into one message
 * @param delegationsMax most inodes whose locks one session may grant itself; each takes 1 KiB on
 *     the mount
 * @param bytesMax heap budget for new locks, of which one session gets half. Locks that mounts
 *     already hold may take half as much again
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
