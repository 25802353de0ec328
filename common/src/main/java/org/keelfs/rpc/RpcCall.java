package org.keelfs.rpc;

import io.netty.channel.EventLoop;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.CallTrace;
import org.keelfs.base.TransferProgress;

/**
 * The state of one outgoing call, from encoding until its reply, failure or cancellation. Its
 * timeout measures the time without progress, so that a call does not fail merely because a link is
 * slow. Confined to its event loop, except that any thread may cancel the future.
 */
final class RpcCall {
    /**
     * Progress extends a deadline by at most this much, so that no peer can keep a call open
     * forever.
     */
    private static final long EXTENSION_MAX_NS = TimeUnit.MINUTES.toNanos(30);

    private final long id;
    private final Rpc<?, ?> method;
    private final long timeoutNs;
    private final long beganNs = System.nanoTime();
    private final TransferProgress line;
    private final EventLoop loop;
    private final String peer;
    private final AtomicLong bytesInFlight;
    private final int frameLength;
    private final Consumer<RpcReply> onReply;
    private final CallFuture future = new CallFuture(this);

    private @Nullable EncodedFrame frame;
    private @Nullable Link link;
    private @Nullable Future<?> timeout;
    private @Nullable String connectFailure;
    private boolean settled;

    /** When the call began, or when the peer last reported that it is still working on it. */
    private long progressNs = beganNs;

    /**
     * @param bytesInFlight counter of the bytes in flight; this call's bytes are already added, and
     *     are subtracted when it ends
     * @param peer name and address for error messages
     * @param onReply receives the reply before the future completes
     */
    RpcCall(
            long id,
            Rpc<?, ?> method,
            long timeoutNs,
            TransferProgress line,
            EventLoop loop,
            String peer,
            AtomicLong bytesInFlight,
            EncodedFrame frame,
            Consumer<RpcReply> onReply) {
        this.id = id;
        this.onReply = onReply;
        this.method = method;
        this.timeoutNs = timeoutNs;
        this.line = line;
        this.loop = loop;
        this.peer = peer;
        this.bytesInFlight = bytesInFlight;
        this.frameLength = frame.length();
        this.frame = frame;
    }

    long id() {
        return id;
    }

    CompletableFuture<RpcReply> future() {
        return future;
    }

    boolean isSettled() {
        return settled;
    }

    /** Sets the connection that sends the call. */
    void onLink(Link link) {
        this.link = link;
    }

    /**
     * Records that the call is waiting for a connection. If it times out before it has one, it
     * reports this failure of the previous connection attempt.
     */
    void onConnecting(@Nullable String failure) {
        connectFailure = failure;
    }

    /** Hands the frame over for writing. Returns null if the call has already ended. */
    @Nullable EncodedFrame takeFrame() {
        var taken = frame;
        frame = null;
        return taken;
    }

    void complete(RpcReply reply) {
        if (!settle("ok")) {
            reply.release();
            return;
        }
        try {
            onReply.accept(reply);
        } catch (RuntimeException e) {
            reply.release();
            future.completeExceptionally(e);
            return;
        }
        if (!future.complete(reply)) {
            reply.release();
        }
    }

    void fail(RpcStatus status, String reason) {
        if (settle(status.name())) {
            future.completeExceptionally(
                    new RpcException(status, method + " to " + peer + ": " + reason));
        }
    }

    /** Records that the peer is still working on this call. */
    void onProgress() {
        progressNs = System.nanoTime();
    }

    /** Starts the timer that fails the call after a timeout without progress. */
    void watch() {
        if (timeout == null) {
            timeout = loop.schedule(this::onTimeout, leftNs(), TimeUnit.NANOSECONDS);
        }
    }

    private void onTimeout() {
        timeout = null;
        if (leftNs() > 0) {
            watch();
        } else {
            fail(
                    RpcStatus.DEADLINE,
                    link == null && connectFailure != null
                            ? connectFailure
                            : "no response in time");
        }
    }

    /**
     * Returns the time left until the timeout. Progress of any slow frame on the connection counts,
     * because the request or reply may be queued after it. Progress on other connections counts
     * too, because TCP may starve one connection on a saturated link for many seconds.
     */
    private long leftNs() {
        long nowNs = System.nanoTime();
        long idleNs = nowNs - progressNs;
        if (link != null) {
            idleNs = Math.min(idleNs, Math.min(link.progress().idleNs(), line.idleNs()));
        }
        return timeoutNs - Math.max(idleNs, nowNs - beganNs - EXTENSION_MAX_NS);
    }

    private void onCancel() {
        boolean sent = frame == null;
        if (settle("CANCELLED") && sent && link != null) {
            link.sendCancel(id);
        }
    }

    /** Ends the call. Returns false when it had ended before. */
    private boolean settle(String result) {
        if (settled) {
            return false;
        }
        settled = true;
        if (CallTrace.PROCESS.isOn()) {
            CallTrace.PROCESS.add(beganNs, "rpc", method.name(), 0, peer, result);
        }
        if (timeout != null) {
            timeout.cancel(false);
        }
        bytesInFlight.addAndGet(-frameLength);
        if (frame != null) {
            frame.release();
            frame = null;
        }
        if (link != null) {
            link.forget(this);
        }
        return true;
    }

    /** The future that the caller gets. */
    private static final class CallFuture extends CompletableFuture<RpcReply> {
        private final RpcCall call;

        CallFuture(RpcCall call) {
            this.call = call;
        }

        @Override
        public boolean cancel(boolean mayInterruptIfRunning) {
            boolean cancelled = super.cancel(mayInterruptIfRunning);
            if (cancelled && !call.settled) {
                try {
                    call.loop.execute(call::onCancel);
                } catch (RejectedExecutionException e) {
                    // The transport is closed, which ended this call.
                    return true;
                }
            }
            return cancelled;
        }

        /**
         * Stages that depend on this future are plain futures. Cancelling one does not cancel the
         * call.
         */
        @Override
        public <U> CompletableFuture<U> newIncompleteFuture() {
            return new CompletableFuture<>();
        }
    }
}
