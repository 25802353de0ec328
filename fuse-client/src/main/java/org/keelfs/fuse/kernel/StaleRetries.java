package org.keelfs.fuse.kernel;

import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntFunction;
import org.keelfs.client.api.SystemCall;
import org.keelfs.fuse.kernel.protocol.Opcode;

/**
 * Tracks which threads have used up the single retry that the kernel makes after ESTALE
 * (retry_estale in linux/namei.h), so that the mount knows whether another ESTALE would reach the
 * application. It sees all replies, so it does not matter where an ESTALE came from or which
 * directory it concerned. Thread-safe.
 *
 * <p>FUSE does not report where a system call ends. A retry is considered over after a request that
 * does the call's actual work, when the thread is in another system call, or after {@link
 * #OUTSIDE_NS}.
 */
final class StaleRetries {
    /**
     * The longest time that a retry is assumed to spend outside its requests, for example waiting
     * for a directory's lock.
     */
    static final long OUTSIDE_NS = 10_000_000_000L;

    private static final int THREADS_MAX = 4_096;

    private record Retry(SystemCall call, long untilNs) {}

    private final Map<Integer, Retry> retries = new ConcurrentHashMap<>();
    private final IntFunction<SystemCall> calls;

    /**
     * @param calls returns the current system call of a thread
     */
    StaleRetries(IntFunction<SystemCall> calls) {
        this.calls = calls;
    }

    /**
     * Called just before the reply to a request, while its thread is still waiting.
     *
     * @param sinceNs {@link System#nanoTime} of the request's arrival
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

    /**
     * Returns whether ESTALE would now reach an application that has used a path or a descriptor.
     */
    boolean reachesProgram(int thread) {
        return calls.apply(thread).isOrdinary() && !repeats(thread);
    }
}
