package org.keelfs.base;

/**
 * The things that a thread of a mount can hold or wait for, from the outermost to the innermost. A
 * thread may wait for one of them only if everything that it holds comes earlier in this list, so
 * no cycle of waits can form (Havender, "Avoiding deadlock in multitasking systems", 1968). {@link
 * LockOrder} checks the rule, and docs/design/locking.md has the argument.
 */
public enum WaitRank {
    /**
     * Any wait that another mount, an application or the kernel can prolong: a lease, a lookup, a
     * command that may recall a lease, a file lock, an invalidation of pages.
     */
    OTHER_MOUNT,

    /** The use of a lease, which keeps the mount from returning it. */
    LEASE,

    /**
     * The lock that excludes fills of the kernel's page cache from writes that bypass the cache.
     */
    PAGES,

    /** The lock of a file's state. Several are taken in the order of their inode numbers. */
    FILE,

    /** The lock that excludes reads from a change of the file size. */
    RESIZE,

    /** A batch of sizes and times on its way to the metadata server. Its sender holds this rank. */
    WRITE_BACK,

    /**
     * Any wait that only the servers can prolong: a flush, a layout, the command queue, a pin, or a
     * request that overtakes all others because the mount holds the lease.
     */
    SERVER,

    /** A lock whose holder never waits. */
    MONITOR
}
