package org.keelfs.fuse.kernel;

import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiPredicate;
import java.util.function.IntFunction;
import org.keelfs.client.api.SystemCall;
import org.keelfs.fuse.kernel.protocol.Opcode;

/**
 * Tracks which threads have used up the single retry that the kernel makes after ESTALE
 * (retry_estale in linux/namei.h), so that the mount knows whether another ESTALE would reach the
 * application. It sees all replies, so it does not matter where an ESTALE came from or which
 * directory it concerned. Thread-safe.
 *
 * <p>FUSE does not report where a system call ends. A retry is over after a request that does the
 * call's actual work, or when the thread is seen outside that system call. No timeout applies,
 * because a retry may wait for a directory's lock for any length of time.
 */
final class StaleRetries {
    /**
     * Each entry takes about 200 bytes. If more threads are in a retry, the oldest is forgotten.
     */
    static final int THREADS_MAX = 32_768;

    private record Retry(SystemCall call, long number) {}

    private final Map<Integer, Retry> retries = new ConcurrentHashMap<>();
    private final AtomicLong lastNumber = new AtomicLong();
    private final IntFunction<SystemCall> calls;

    /**
     * @param calls returns the current system call of a thread
     */
    StaleRetries(IntFunction<SystemCall> calls) {
        this.calls = calls;
    }

    /** Called just before the reply to a request, while its thread is still waiting. */
    void onAnswer(int thread, int opcode, boolean stale) {
        if (thread == 0 || isOnOpenFile(opcode)) {
            return;
        }
        if (stale) {
            if (retries.size() >= THREADS_MAX) {
                retries.entrySet().stream()
                        .min(Comparator.comparingLong(each -> each.getValue().number))
                        .ifPresent(oldest -> retries.remove(oldest.getKey()));
            }
            retries.put(thread, new Retry(calls.apply(thread), lastNumber.incrementAndGet()));
        } else if (retries.get(thread) instanceof Retry retry
                && !(mayPrecedeWork(opcode) && retry.call.mayBe(calls.apply(thread)))) {
            retries.remove(thread);
        }
    }

    /**
     * Returns whether a request may be part of a path walk or a permission check, which precede the
     * call's actual work.
     */
    private static boolean mayPrecedeWork(int opcode) {
        return switch (opcode) {
            case Opcode.LOOKUP, Opcode.GETATTR, Opcode.GETXATTR, Opcode.READLINK, Opcode.ACCESS ->
                    true;
            default -> false;
        };
    }

    /**
     * Returns whether a request operates on an open file. The kernel never retries these, and their
     * thread might not be waiting for them.
     */
    private static boolean isOnOpenFile(int opcode) {
        return opcode == Opcode.READ || opcode == Opcode.WRITE || opcode == Opcode.FLUSH;
    }

    /**
     * Forgets the retries that have ended without a request, such as that of a stat(2). The next
     * iteration of a loop would look like the same call.
     *
     * @param hasLeft whether a thread is known to be outside this call
     */
    void sweep(BiPredicate<Integer, SystemCall> hasLeft) {
        retries.forEach(
                (thread, retry) -> {
                    if (hasLeft.test(thread, retry.call)) {
                        retries.remove(thread, retry);
                    }
                });
    }

    /** Whether the kernel would repeat the present call of this thread after ESTALE. */
    boolean repeats(int thread) {
        SystemCall call = calls.apply(thread);
        Retry retry = retries.get(thread);
        return !call.isNeverRepeated() && (retry == null || !retry.call.mayBe(call));
    }

    /**
     * Returns whether ESTALE would now reach an application that has used a path or a descriptor.
     */
    boolean reachesProgram(int thread) {
        return calls.apply(thread).isOrdinary() && !repeats(thread);
    }
}
