package org.keelfs.metadata;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FairBudget;
import org.keelfs.metadata.log.replicated.CallQueue;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds incoming calls back while the server may not serve them yet because a commit is slow, and
 * then dispatches them in order of arrival. It drives the server's {@link CallQueue}. Thread-safe;
 * never waits for the disk.
 */
final class CallGate implements RpcHandler {
    private static final Logger LOG = LoggerFactory.getLogger(CallGate.class);

    /**
     * Interval at which a queued call is checked again. Calls are queued only when a commit takes
     * half a second.
     */
    private static final long POLL_INTERVAL_MS = 10;

    @GuardedBy("this")
    private final CallQueue<RpcRequest> queue = new CallQueue<>();

    private final FairBudget shares = new FairBudget(CallQueue.CALLS_MAX);

    private final ScheduledExecutorService thread;
    private final LongFunction<@Nullable RpcHandler> route;

    /**
     * @param route returns the handler for a call with the given arrival time, or null while the
     *     call has to wait
     */
    CallGate(ScheduledExecutorService thread, LongFunction<@Nullable RpcHandler> route) {
        this.thread = thread;
        this.route = route;
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        RpcHandler handler;
        synchronized (this) {
            long nowNs = System.nanoTime();
            boolean first = queue.isEmpty();
            handler = first ? route.apply(nowNs) : null;
            if (handler == null && !(shares.take(rpc.callerName(), 1) && queue.offer(rpc, nowNs))) {
                throw new RpcException(RpcStatus.BUSY, "too many calls wait for a slow commit");
            }
            if (handler == null && first) {
                drainLater();
            }
        }
        if (handler != null) {
            handler.onRequest(rpc);
        }
    }

    /** See {@link CallQueue#delayNs}. */
    synchronized long delayNs() {
        return queue.delayNs(System.nanoTime());
    }

    private void drainLater() {
        try {
            var _ = thread.schedule(this::drain, POLL_INTERVAL_MS, TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException _) {
            LOG.debug("Calls end with their connections: the server stops");
        }
    }

    private void drain() {
        for (boolean more = true; more; ) {
            CallQueue.QueuedCall<RpcRequest> first;
            synchronized (this) {
                first = queue.first();
            }
            RpcHandler handler = route.apply(first.arrivedNs());
            if (handler == null) {
                drainLater();
                return;
            }
            pass(first.call(), handler);
            synchronized (this) {
                queue.remove();
                shares.giveBack(first.call().callerName(), 1);
                more = !queue.isEmpty();
            }
        }
    }

    private static void pass(RpcRequest rpc, RpcHandler handler) {
        try {
            handler.onRequest(rpc);
        } catch (RpcException e) {
            rpc.fail(e.status(), String.valueOf(e.getMessage()));
        } catch (RuntimeException e) {
            LOG.error("{} failed", rpc.method(), e);
            rpc.fail(RpcStatus.FAILED, "a bug; the server's log says more");
        }
    }
}
