package org.keelfs.rpc;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One call made through a {@link LeaderFinder}. It spans all attempts at different servers, and is
 * the future for their result. Thread-safe.
 */
final class LeaderCall extends CompletableFuture<RpcReply> {
    private final Rpc<?, ?> method;
    private final MessageLite body;
    private final long timeoutMs;
    private final Consumer<RpcReply> onReply;
    private final boolean aside;
    private final long beganNs = System.nanoTime();
    private volatile @Nullable CompletableFuture<RpcReply> attempt;

    /**
     * @param aside whether the call uses the secondary connection
     */
    LeaderCall(
            Rpc<?, ?> method,
            MessageLite body,
            long timeoutMs,
            Consumer<RpcReply> onReply,
            boolean aside) {
        this.method = method;
        this.body = body;
        this.timeoutMs = timeoutMs;
        this.onReply = onReply;
        this.aside = aside;
    }

    boolean isAside() {
        return aside;
    }

    long waitedNs() {
        return System.nanoTime() - beganNs;
    }

    boolean isOverdue() {
        return leftMs() <= 0;
    }

    private long leftMs() {
        return timeoutMs - TimeUnit.NANOSECONDS.toMillis(waitedNs());
    }

    /**
     * Makes one attempt. A reply completes this call, whereas a failure is passed to the finder.
     *
     * @param leads whether this server is still the leader, so that its reply is valid. Another
     *     thread may send a call to the old leader just after a leader change
     */
    void send(ServerAddress to, BooleanSupplier leads, Consumer<Throwable> onFailure) {
        if (isDone()) {
            return;
        }
        Consumer<RpcReply> checked =
                reply -> {
                    if (!leads.getAsBoolean()) {
                        throw new RpcException(
                                RpcStatus.UNREACHABLE,
                                method + " to " + to + ": another metadata server leads");
                    }
                    onReply.accept(reply);
                };
        var sent = (aside ? to.side : to.main).call(method, body, List.of(), leftMs(), checked);
        attempt = sent;
        var _ =
                sent.whenComplete(
                        (reply, failure) -> {
                            if (failure != null) {
                                onFailure.accept(failure);
                            } else if (!complete(reply)) {
                                reply.release();
                            }
                        });
        if (isCancelled()) {
            sent.cancel(false);
        }
    }

    void fail(RpcStatus status, String reason) {
        completeExceptionally(new RpcException(status, method + ": " + reason));
    }

    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
        boolean cancelled = super.cancel(mayInterruptIfRunning);
        var sent = attempt;
        if (cancelled && sent != null) {
            sent.cancel(mayInterruptIfRunning);
        }
        return cancelled;
    }
}
