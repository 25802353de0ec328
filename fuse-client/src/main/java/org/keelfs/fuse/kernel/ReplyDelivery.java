package org.keelfs.fuse.kernel;

import java.util.OptionalLong;
import org.keelfs.client.activity.Processes;

/**
 * Detects whether the kernel has applied the reply to a request. The kernel does that in the thread
 * that made the system call, so on a busy host it can happen long after the reply was written, and
 * FUSE does not report it. However, the reply makes that thread runnable, and it does not sleep
 * again until it has applied the reply, so its state in /proc shows when it is done. Thread-safe.
 */
final class ReplyDelivery {
    /** Bound while a thread serves a WRITE, or a request that may wait. */
    static final ScopedValue<ReplyDelivery> CURRENT = ScopedValue.newInstance();

    /**
     * CPU time after which a reply is considered applied, because a thread that keeps computing
     * after its call never sleeps. Applying a reply takes microseconds; the rest is a margin for
     * interrupts and for the hypervisor.
     */
    private static final long APPLIED_AFTER_CPU_NS = 10_000_000;

    /** Age at which a reply is considered applied, so that a later check need not read /proc. */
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

    /**
     * Returns whether the reply has been applied. Never blocks. For a caller outside the PID
     * namespace, only its age tells.
     */
    boolean isApplied() {
        OptionalLong written = writtenNs;
        if (written.isEmpty()) {
            return false;
        }
        if (System.nanoTime() - written.getAsLong() > APPLIED_AFTER_NS) {
            return true;
        }
        if (thread == 0) {
            return false;
        }
        if (!Processes.isRunnable(thread)) {
            return true;
        }
        long cpuNs = Processes.cpuTimeNs(thread);
        if (firstCpuNs.isEmpty()) {
            firstCpuNs = OptionalLong.of(cpuNs);
        }
        return cpuNs - firstCpuNs.getAsLong() > APPLIED_AFTER_CPU_NS;
    }
}
