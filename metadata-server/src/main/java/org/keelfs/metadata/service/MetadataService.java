package org.keelfs.metadata.service;

import java.util.concurrent.Executor;
import org.keelfs.base.FsException;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.CallAnswers;
import org.keelfs.metadata.nodes.NodeArrival;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;

/**
 * Takes all calls. They run one after another on the service's executor, which owns all state in
 * memory. The transport has already checked the role of the caller.
 */
public final class MetadataService implements RpcHandler {
    private final Executor executor;
    private final RpcRoutes routes;
    private final LeaseDriver leases;
    private final LogMarks marks;
    private final NodeArrival arrival;

    public MetadataService(
            Executor executor,
            RpcRoutes routes,
            LeaseDriver leases,
            LogMarks marks,
            NodeArrival arrival) {
        this.executor = executor;
        this.routes = routes;
        this.leases = leases;
        this.marks = marks;
        this.arrival = arrival;
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        Runnable handling = routes.decoded(rpc);
        executor.execute(
                () -> {
                    Rpc<?, ?> type = Rpcs.of(rpc.method());
                    boolean needsNodes = type.has(Rpc.Trait.WAITS_FOR_NODES);
                    if (needsNodes && !marks.hasHeardMost()) {
                        rpc.fail(
                                RpcStatus.BUSY,
                                "the metadata server has started, and waits for the storage nodes");
                    } else if (needsNodes || type.has(Rpc.Trait.REPORTS_ON_NODES)) {
                        arrival.after(() -> handle(rpc, handling));
                    } else {
                        handle(rpc, handling);
                    }
                });
    }

    private void handle(RpcRequest rpc, Runnable handling) {
        try {
            handling.run();
        } catch (RpcException | FsException refused) {
            CallAnswers.fail(rpc, refused);
        } catch (RuntimeException bug) {
            CallAnswers.fail(rpc, bug);
            // The tables change all or nothing, but leases do not. Only if they are broken now does
            // the server end: mounts reclaim them after the restart.
            leases.invariants();
        }
    }
}
