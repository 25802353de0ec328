package org.keelfs.client.meta;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.LockOrder;
import org.keelfs.base.Plural;
import org.keelfs.base.WaitRank;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;

/**
 * Helpers for awaiting and checking replies of the metadata server on a virtual thread. Every wait
 * has a deadline and can be interrupted.
 */
public final class ServerReplies {
    /**
     * How much longer an interrupted caller keeps waiting. Many signals do not mean that the
     * application is giving up (preemption in a language runtime, the exit of a child), and most
     * replies are only milliseconds away.
     */
    static final long INTERRUPT_GRACE_MS = 1_000;

    private ServerReplies() {}

    /**
     * Returns the future's value or throws its failure. Fails with EINTR if no reply arrives within
     * the grace period after an interrupt. There is no timeout here, because the call itself
     * expires at its deadline and a second timer would cost each call a thread switch.
     */
    static <T> T await(CompletableFuture<T> future, String what) {
        return await(future, what, false);
    }

    /**
     * Like {@link #await(CompletableFuture, String)}.
     *
     * @param keepsInterrupt whether an interrupt stays pending if the reply arrives in time
     */
    static <T> T await(CompletableFuture<T> future, String what, boolean keepsInterrupt) {
        LockOrder.beforeWait(WaitRank.SERVER);
        try {
            return future.get();
        } catch (InterruptedException e) {
            try {
                return awaitInterrupted(future, what);
            } finally {
                if (keepsInterrupt) {
                    Thread.currentThread().interrupt();
                }
            }
        } catch (ExecutionException | CancellationException e) {
            throw unwrap(e);
        }
    }

    private static <T> T awaitInterrupted(CompletableFuture<T> future, String what) {
        try {
            return future.get(INTERRUPT_GRACE_MS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException | TimeoutException e) {
            throw new FsException(Errno.EINTR, what + ": interrupted");
        } catch (ExecutionException | CancellationException e) {
            throw unwrap(e);
        }
    }

    /**
     * Returns a consumer that passes a reply on only if it has one result for each of {@code count}
     * commands.
     */
    static Consumer<SubmitReply> ifComplete(int count, Consumer<SubmitReply> onArrival) {
        return reply -> {
            if (reply.getResultsCount() == count) {
                onArrival.accept(reply);
            }
        };
    }

    /** Throws EIO unless the reply has one result for each of {@code count} commands. */
    static void requireComplete(int count, SubmitReply reply) {
        if (reply.getResultsCount() != count) {
            throw new FsException(
                    Errno.EIO,
                    "the metadata server answered %s with %s"
                            .formatted(
                                    Plural.of(count, "command"),
                                    Plural.of(reply.getResultsCount(), "result")));
        }
    }

    static RuntimeException unwrap(Exception e) {
        Throwable cause =
                e instanceof ExecutionException && e.getCause() != null ? e.getCause() : e;
        return cause instanceof RuntimeException r ? r : new IllegalStateException(cause);
    }

    /** Returns whether a call that failed with this status may be retried. */
    static boolean isRetryable(RpcStatus status) {
        return switch (status) {
            case UNREACHABLE, BUSY, DEADLINE, CANCELLED, NOT_LEADER -> true;
            case OK, REFUSED, SESSION_GONE, CAPABILITY_EXPIRED, FAILED -> false;
        };
    }

    /** Whether a call has failed only because no metadata server could answer it. */
    public static boolean isOutage(FsException failure) {
        return failure.getCause() instanceof RpcException cause && isRetryable(cause.status());
    }
}
