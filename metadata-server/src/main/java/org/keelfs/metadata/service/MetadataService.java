package org.keelfs.metadata.service;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.nodes.NodeArrival;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.rpc.ForwardingRequest;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;

/**
 * The entry point for all calls to the metadata server. Calls run one after another on the
 * service's executor, which owns all state in memory. Calls that depend on the storage nodes are
 * delayed or refused until the nodes have registered, and untrusted callers are subject to budgets.
 * The transport has already checked the role of the caller.
 */
public final class MetadataService implements RpcHandler {
    private final Executor executor;
    private final RpcRoutes routes;
    private final LeaseDriver leases;
    private final LogMarks marks;
    private final NodeArrival arrival;
    private final Sessions sessions;

    /**
     * The call in progress for each caller and method, for {@link Rpc.Trait#ONE_AT_A_TIME}. Used by
     * any thread.
     */
    private final Map<List<?>, RpcRequest> running = new ConcurrentHashMap<>();

    public MetadataService(
            Executor executor,
            RpcRoutes routes,
            LeaseDriver leases,
            LogMarks marks,
            NodeArrival arrival,
            Sessions sessions) {
        this.sessions = sessions;
        this.executor = executor;
        this.routes = routes;
        this.leases = leases;
        this.marks = marks;
        this.arrival = arrival;
    }

    @Override
    public void onRequest(RpcRequest received) {
        RpcRequest rpc =
                received.method().has(Rpc.Trait.ONE_AT_A_TIME)
                        ? new SingleCall(received)
                        : received;
        Runnable handling = routes.decoded(rpc);
        executor.execute(
                () -> {
                    Rpc<?, ?> type = rpc.method();
                    boolean needsNodes = type.has(Rpc.Trait.WAITS_FOR_NODES);
                    if (needsNodes && !marks.hasHeardMost()) {
                        rpc.fail(
                                RpcStatus.BUSY,
                                "the metadata server has started, and waits for the storage nodes");
                    } else if (needsNodes || type.has(Rpc.Trait.REPORTS_ON_NODES)) {
                        arrival.after(() -> admit(rpc, handling));
                    } else {
                        admit(rpc, handling);
                    }
                });
    }

    private void admit(RpcRequest rpc, Runnable handling) {
        if (sessions.isTrusted(rpc)) {
            handle(rpc, handling);
        } else if (rpc instanceof SingleCall single
                && running.putIfAbsent(single.key(), single) != null) {
            rpc.fail(RpcStatus.BUSY, "another " + rpc.method() + " of this certificate runs");
        } else if (rpc.method() == Rpcs.RENEW) {
            sessions.budgets().runRenewal(rpc.callerName(), () -> handle(rpc, handling));
        } else {
            sessions.budgets().run(rpc.callerName(), () -> handle(rpc, handling));
        }
    }

    private final class SingleCall extends ForwardingRequest {
        SingleCall(RpcRequest rpc) {
            super(rpc);
        }

        List<?> key() {
            return List.of(callerName(), method());
        }

        @Override
        public void reply(MessageLite body, List<PayloadBuffer> payload) {
            running.remove(key(), this);
            super.reply(body, payload);
        }

        @Override
        public void fail(RpcStatus status, String message) {
            running.remove(key(), this);
            super.fail(status, message);
        }
    }

    private void handle(RpcRequest rpc, Runnable handling) {
        try {
            handling.run();
        } catch (RpcException | FsException refused) {
            CallReplies.fail(rpc, refused);
        } catch (RuntimeException bug) {
            CallReplies.fail(rpc, bug);
            // The tables change atomically, but leases do not. The server terminates only if the
            // leases are now inconsistent; mounts reclaim them after the restart.
            leases.invariants();
        }
    }
}
