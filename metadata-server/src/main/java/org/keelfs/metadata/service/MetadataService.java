package org.keelfs.metadata.service;

import java.util.Set;
import java.util.concurrent.Executor;
import org.keelfs.base.FsException;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.CallAnswers;
import org.keelfs.metadata.nodes.NodeArrival;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;

/**
 * Takes all calls. They run one after another on the service's executor, which owns all state in
 * memory. The transport has already checked the role of the caller.
 */
public final class MetadataService implements RpcHandler {
    /**
     * Only the nodes can tell that the database is an older copy. Until then a session or a layout
     * could get a number that was used, and the caller of an order may be revoked.
     */
    private static final Set<RpcMethod> WAIT_FOR_NODES =
            Set.of(
                    RpcMethod.OPEN_SESSION,
                    RpcMethod.LAYOUT,
                    RpcMethod.OPEN_PACK,
                    RpcMethod.BEGIN_PACK,
                    RpcMethod.SNAPSHOT,
                    RpcMethod.INVITE,
                    RpcMethod.BACKUP,
                    RpcMethod.AUDIT_VERIFY,
                    RpcMethod.REVOKE,
                    RpcMethod.CHANGE_PEOPLE,
                    RpcMethod.READ_KEYS,
                    RpcMethod.CHANGE_KEYS,
                    RpcMethod.VOLUME_PASSWD,
                    RpcMethod.VOLUME_REMOVE,
                    RpcMethod.REMOVE_NODE,
                    RpcMethod.EVICT_SESSION,
                    RpcMethod.CHANGE_NODE);

    /** These calls report on the nodes, also on those that are dead. */
    private static final Set<RpcMethod> REPORTS = Set.of(RpcMethod.STATUS, RpcMethod.FSCK);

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
                    boolean needsNodes = WAIT_FOR_NODES.contains(rpc.method());
                    if (needsNodes && !marks.hasHeardMost()) {
                        rpc.fail(
                                RpcStatus.BUSY,
                                "the metadata server has started, and waits for the storage nodes");
                    } else if (needsNodes || REPORTS.contains(rpc.method())) {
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
