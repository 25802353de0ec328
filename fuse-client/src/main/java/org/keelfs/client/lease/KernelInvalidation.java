package org.keelfs.client.lease;

import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/**
 * Makes the kernel drop the caches that a lease covered: steps 2 and 3 of a recall (DESIGN, "A
 * lease recall").
 */
final class KernelInvalidation {
    /**
     * An invalidation must be repeated if the kernel reads a page during it. After so many, the
     * {@link PageGate} holds the reads back.
     */
    private static final int ROUNDS_MAX = 3;

    /** Delay before an invalidation is retried for an inode that the kernel does not know yet. */
    private static final long AGAIN_NS = 1_000_000;

    private KernelInvalidation() {}

    /**
     * Invalidates what the kernel has cached of an inode. Files of which it caches nothing, such as
     * those with a contended lease ({@link Leases#kernelMayKeepNs}), are skipped. Invalidating them
     * would do harm, because the kernel would ignore the size in the next GETATTR reply and use a
     * stale size for lseek(2), appends and reads. After pages were dropped, the lease is closed.
     *
     * @param number the {@link LeaseHolder#returnNumber}
     */
    static void run(
            KernelCache kernel,
            RecallTarget target,
            InodeId inode,
            LeaseEntry entry,
            long number,
            LeaseMode keep) {
        long servedBefore = entry.ioWhileRecalled();
        boolean besideWriters = target.fillsOnlyUnderWrite(inode);
        if (besideWriters && entry.holder.mode() == LeaseMode.READ) {
            // No page was filled under this lease, and none may be waited for: the first fault of a
            // mapping keeps its page locked until it has WRITE.
            if (entry.kernelMayKeep) {
                entry.kernelMayKeep = false;
                drop(entry, () -> kernel.invalidateAttributes(inode));
            }
            return;
        }
        // The order matters, because a closing handle first sets kernelMayKeep and only then stops
        // being counted as open.
        boolean kept = target.mayFillPages(inode) || entry.kernelMayKeep;
        if (keep != LeaseMode.NONE && !besideWriters) {
            if (kept) {
                drop(entry, () -> kernel.invalidateAttributes(inode));
            }
            return;
        }
        entry.kernelMayKeep = false;
        // The kernel always keeps something of a directory.
        long served = kept || target.mayBeDirectory(inode) ? -1 : servedBefore;
        for (int rounds = 0; !entry.closeIfIoIs(number, served); rounds++) {
            if (rounds >= ROUNDS_MAX && target.gateOf(inode) instanceof PageGate gate) {
                gate.dropAll(
                        range ->
                                drop(
                                        entry,
                                        () ->
                                                kernel.invalidateData(
                                                        inode, range.offset(), range.length())),
                        () -> entry.refuseUses(number));
                return;
            }
            served = entry.ioWhileRecalled();
            drop(entry, () -> kernel.invalidateData(inode, 0, 0));
        }
    }

    /**
     * Runs an invalidation, and retries it while the reply to a first LOOKUP may be in flight. The
     * kernel knows the inode only once the calling process has received that reply, and would then
     * cache the stale attributes.
     *
     * @param invalidation returns whether the kernel knows the inode
     */
    private static void drop(LeaseEntry entry, BooleanSupplier invalidation) {
        while (!invalidation.getAsBoolean() && entry.mayBeAnswering()) {
            LockSupport.parkNanos(AGAIN_NS);
        }
    }
}
