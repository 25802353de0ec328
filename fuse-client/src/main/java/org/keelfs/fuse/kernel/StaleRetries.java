package org.keelfs.fuse.kernel;

import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiPredicate;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.RequestScope;
import org.keelfs.client.api.RequestScope.Retry;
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

    private final Map<Integer, Retry> retries = new ConcurrentHashMap<>();

    private final IntFunction<SystemCall> calls;
    private volatile RequestScope scope = RequestScope.NONE;

    /**
     * @param calls returns the current system call of a thread
     */
    StaleRetries(IntFunction<SystemCall> calls) {
        this.calls = calls;
    }

    /** Continues the retries of the previous process, and keeps all for the next one. */
    void continueIn(RequestScope kept) {
        scope = kept;
        kept.inheritedRetries().stream()
                .sorted(Comparator.comparingLong(Retry::sinceNs))
                .forEach(retry -> forget(retries.put(retry.thread(), retry)));
    }

    /**
     * Called just before the reply to a request, while its thread is still waiting.
     *
     * @return the retry that the reply ends, for {@link #forget}. Until the reply is written, a
     *     successor may get the request again
     */
    @Nullable Retry onAnswer(int thread, int opcode, boolean stale) {
        if (thread == 0 || isOnOpenFile(opcode)) {
            return null;
        }
        if (stale) {
            if (retries.size() >= THREADS_MAX) {
                retries.values().stream()
                        .min(Comparator.comparingLong(Retry::sinceNs))
                        .ifPresent(this::end);
            }
            var retry = new Retry(thread, calls.apply(thread), System.nanoTime());
            scope.keep(retry);
            return retries.put(thread, retry);
        }
        boolean ends =
                retries.get(thread) instanceof Retry retry
                        && !(mayPrecedeWork(opcode) && retry.call().mayBe(calls.apply(thread)));
        return ends ? retries.remove(thread) : null;
    }

    /** Called after the reply, with the result of {@link #onAnswer}. */
    void forget(@Nullable Retry ended) {
        if (ended != null) {
            scope.forget(ended);
        }
    }

    private void end(Retry retry) {
        if (retries.remove(retry.thread(), retry)) {
            scope.forget(retry);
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
                    if (hasLeft.test(thread, retry.call())) {
                        end(retry);
                    }
                });
    }

    /** Whether the kernel would repeat the present call of this thread after ESTALE. */
    boolean repeats(int thread) {
        SystemCall call = calls.apply(thread);
        Retry retry = retries.get(thread);
        return !call.isNeverRepeated() && (retry == null || !retry.call().mayBe(call));
    }

    /**
     * Returns whether ESTALE would now reach an application that has used a path or a descriptor.
     */
    boolean reachesProgram(int thread) {
        return calls.apply(thread).isOrdinary() && !repeats(thread);
    }
}
