package org.keelfs.fuse.kernel;

import java.util.OptionalLong;
import org.keelfs.client.activity.Processes;

/**
 * Tells whether the kernel has applied the reply to a request. The kernel does that in the thread
 * that made the system call, so on a busy host it can happen long after the reply was written, and
 * FUSE does not report it. But the reply makes that thread runnable, and the thread does not sleep
 * again before it has applied the reply. So /proc shows when that is over. Thread-safe.
 */
final class ReplyDelivery {
    /** Bound while a thread serves a WRITE, or a request that may wait. */
    static final ScopedValue<ReplyDelivery> CURRENT = ScopedValue.newInstance();

    /**
     * A thread that computes after its call never sleeps. It needs microseconds of CPU time to
     * apply a reply; the rest of this time is a margin for interrupts and for the hypervisor.
     */
    private static final long APPLIED_AFTER_CPU_NS = 10_000_000;

    /** A reply of this age counts as applied, so that a later question need not look at /proc. */
    private static final long APPLIED_AFTER_NS = 1_000_000_000;

    private final int thread;
    private volatile OptionalLong writtenNs = OptionalLong.empty();

    /** The thread's CPU time when it was first seen runnable after the reply. */
    private volatile OptionalLong firstCpuNs = OptionalLong.empty();

    /**
     * @param thread the caller; 0 if it is outside of the mount's PID namespace
     */
    ReplyDelivery(int thread) {
        this.thread = thread;
    }

    /** The reply has been written to the device, which has woken the caller. */
    void onWritten() {
        writtenNs = OptionalLong.of(System.nanoTime());
    }

    /** Never waits. If the caller cannot be inspected, a written reply counts as applied. */
    boolean isApplied() {
        OptionalLong written = writtenNs;
        if (written.isEmpty()) {
            return false;
        }
        if (System.nanoTime() - written.getAsLong() > APPLIED_AFTER_NS
                || !Processes.isRunnable(thread)) {
            return true;
        }
        long cpuNs = Processes.cpuTimeNs(thread);
        if (firstCpuNs.isEmpty()) {
            firstCpuNs = OptionalLong.of(cpuNs);
        }
        return cpuNs - firstCpuNs.getAsLong() > APPLIED_AFTER_CPU_NS;
    }
}
