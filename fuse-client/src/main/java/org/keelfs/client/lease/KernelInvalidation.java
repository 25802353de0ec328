package org.keelfs.client.lease;

import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the kernel drop the caches that a lease covered: steps 2 and 3 of a recall (DESIGN, "A
 * lease recall").
 */
final class KernelInvalidation {
    private static final Logger LOG = LoggerFactory.getLogger(KernelInvalidation.class);

    /**
     * Time limit for repeated invalidations. The kernel may read a page during an invalidation,
     * which must then be repeated. One takes some 0.1 ms, so one soon falls between two reads.
     */
    private static final long ROUNDS_NS = 2_000_000_000L;

    /** Pause before the kernel is told again of an inode that it does not know yet. */
    private static final long AGAIN_NS = 1_000_000;

    private KernelInvalidation() {}

    /**
     * Skips files of which the kernel keeps nothing, such as files with a contended lease ({@link
     * Leases#kernelMayKeepNs}). An invalidation would do harm there: the kernel would ignore the
     * size in the next answer to GETATTR, and use an old size for lseek(2), appends and reads.
     */
    static void run(
            KernelCache kernel,
            RecallTarget target,
            InodeId inode,
            LeaseEntry entry,
            LeaseMode keep) {
        long servedBefore = entry.ioWhileRecalled();
        // The order matters: a closing handle first sets the mark, and then stops counting.
        boolean kept = target.mayFillPages(inode) || entry.kernelMayKeep;
        if (keep != LeaseMode.NONE) {
            if (kept) {
                drop(entry, () -> kernel.invalidateAttributes(inode));
            }
            return;
        }
        entry.kernelMayKeep = false;
        // The kernel always keeps something of a directory.
        long served = kept || target.mayBeDirectory(inode) ? -1 : servedBefore;
        long beganNs = System.nanoTime();
        for (long now = entry.ioWhileRecalled(); now != served; now = entry.ioWhileRecalled()) {
            if (System.nanoTime() - beganNs > ROUNDS_NS) {
                // read(2) drops the remaining pages when it sees the file's new time
                // (AUTO_INVAL_DATA). Mapped pages may stay longer.
                LOG.warn("{}: the kernel read pages all the time during a recall", inode);
                return;
            }
            served = now;
            drop(entry, () -> kernel.invalidateData(inode, 0, 0));
        }
    }

    /**
     * Tries again while an answer to a first LOOKUP may be on its way. The kernel knows the inode
     * only when the program has taken this answer. It would then keep the old attributes.
     *
     * @param invalidation returns whether the kernel knows the inode
     */
    private static void drop(LeaseEntry entry, BooleanSupplier invalidation) {
        while (!invalidation.getAsBoolean() && entry.mayBeAnswering()) {
            LockSupport.parkNanos(AGAIN_NS);
        }
    }
}
