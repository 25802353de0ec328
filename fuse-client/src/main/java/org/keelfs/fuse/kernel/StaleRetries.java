package org.keelfs.fuse.kernel;

import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntFunction;
import org.keelfs.client.api.SystemCall;
import org.keelfs.fuse.kernel.protocol.Opcode;

/**
 * Knows which threads have used up the one retry that the kernel makes after ESTALE (retry_estale
 * in linux/namei.h). It sees all answers, so the source of an ESTALE and its directory do not
 * matter. Thread-safe.
 *
 * <p>FUSE does not tell where a system call ends. A retry is over with a request that does the
 * call's work, when the thread is in another call, or after {@link #OUTSIDE_NS}.
 */
final class StaleRetries {
    /**
     * A retry spends at most this time outside of its requests, for example on the lock of a
     * directory.
     */
    static final long OUTSIDE_NS = 10_000_000_000L;

    private static final int THREADS_MAX = 4_096;

    private record Retry(SystemCall call, long untilNs) {}

    private final Map<Integer, Retry> retries = new ConcurrentHashMap<>();
    private final IntFunction<SystemCall> calls;

    /**
     * @param calls the present system call of a thread
     */
    StaleRetries(IntFunction<SystemCall> calls) {
        this.calls = calls;
    }

    /**
     * A request is about to be answered. Its thread still waits.
     *
     * @param sinceNs {@link System#nanoTime} of its arrival
     */
    void onAnswer(int thread, int opcode, boolean stale, long sinceNs) {
        if (thread == 0 || isOnOpenFile(opcode)) {
            return;
        }
        if (stale) {
            if (retries.size() >= THREADS_MAX) {
                retries.entrySet().stream()
                        .min(Comparator.comparingLong(each -> each.getValue().untilNs - sinceNs))
                        .ifPresent(oldest -> retries.remove(oldest.getKey()));
            }
            retries.put(thread, new Retry(calls.apply(thread), System.nanoTime() + OUTSIDE_NS));
        } else if (retries.get(thread) instanceof Retry retry) {
            if (mayPrecedeWork(opcode) && retry.call.mayBe(calls.apply(thread))) {
                retries.put(
                        thread, new Retry(retry.call, retry.untilNs + System.nanoTime() - sinceNs));
            } else {
                retries.remove(thread);
            }
        }
    }

    /** Path walks and permission checks. */
    private static boolean mayPrecedeWork(int opcode) {
        return switch (opcode) {
            case Opcode.LOOKUP, Opcode.GETATTR, Opcode.GETXATTR, Opcode.READLINK, Opcode.ACCESS ->
                    true;
            default -> false;
        };
    }

    /** The kernel never repeats these, and their thread may not wait for them. */
    private static boolean isOnOpenFile(int opcode) {
        return opcode == Opcode.READ || opcode == Opcode.WRITE || opcode == Opcode.FLUSH;
    }

    /** A request has arrived. */
    void onRequest(int thread, long nowNs) {
        if (retries.get(thread) instanceof Retry retry && nowNs - retry.untilNs > 0) {
            retries.remove(thread);
        }
    }

    /** Whether the kernel would repeat the present call of this thread after ESTALE. */
    boolean repeats(int thread) {
        SystemCall call = calls.apply(thread);
        Retry retry = retries.get(thread);
        return !call.isNeverRepeated() && (retry == null || !retry.call.mayBe(call));
    }

    /** Whether ESTALE would now reach a program that has used a path or a descriptor. */
    boolean reachesProgram(int thread) {
        return calls.apply(thread).isOrdinary() && !repeats(thread);
    }
}
