package org.keelfs.metadata.snapshot;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.ChangeProto.DiffReply;
import org.keelfs.wire.proto.ChangeProto.DiffRequest;
import org.keelfs.wire.proto.ChangeProto.WatchReply;
import org.keelfs.wire.proto.ChangeProto.WatchRequest;

/**
 * Serves the requests that ask what has changed in a volume: diffs between snapshots, and watches
 * for live events. A reply reveals only durable changes. Confined to the service's executor.
 *
 * @param readers runs the scans of snapshot layers
 */
public record ChangeService(
        MetadataLog log, SnapshotMaker maker, Watches watches, Executor readers) {
    /** Registers the requests that this service handles. */
    public void addTo(RpcRoutes routes) {
        CallReplies.route(routes, Rpcs.WATCH, this::watch);
        CallReplies.route(routes, Rpcs.DIFF, this::diff);
    }

    private VolumeRow managed(RpcRequest rpc, String volume) {
        return log.read(tables -> SnapshotService.managed(tables, rpc.peer().identity(), volume));
    }

    /**
     * Returns one page of a diff. The log is synced first, so that the page includes all earlier
     * changes. A diff with the live volume begins with the changes that mounts have buffered.
     */
    private CompletableFuture<DiffReply> diff(RpcRequest rpc, DiffRequest request) {
        VolumeRow volume = managed(rpc, request.getVolume());
        CompletableFuture<?> stored =
                request.getTo() == 0 && request.getAfter() == 0
                        ? maker.storeChanges(volume.id())
                        : CompletableFuture.completedFuture(true);
        return stored.thenCompose(_ -> log.syncRead())
                .thenApplyAsync(
                        _ -> log.readCommitted(tables -> DiffPage.read(tables, volume, request)),
                        readers)
                .thenCompose(page -> log.syncRead().thenApply(_ -> page));
    }

    private CompletableFuture<WatchReply> watch(RpcRequest rpc, WatchRequest request) {
        WatchReply reply = watches.read(managed(rpc, request.getVolume()).id(), request).build();
        return reply.getEventsCount() == 0
                ? CompletableFuture.completedFuture(reply)
                : log.syncRead().thenApply(_ -> reply);
    }
}
