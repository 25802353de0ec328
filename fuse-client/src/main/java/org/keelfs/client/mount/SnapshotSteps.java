package org.keelfs.client.mount;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.vfs.FinalFlush;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.SnapshotProto.SyncMountReply;
import org.keelfs.wire.proto.SnapshotProto.YieldReply;

/**
 * Handles the metadata server's requests to a mount while a snapshot is being created: SYNC_MOUNT
 * flushes the mount's changes, and YIELD makes it give up its chunk epochs (DESIGN, "Snapshots").
 * Thread-safe.
 */
record SnapshotSteps(FinalFlush flush, ChunkIo io, Executor blocking) {
    /**
     * Seconds after which the reply is sent at the latest, because the server treats a mount that
     * takes longer as dead.
     */
    private static final long SYNC_S = 8;

    /** Handles a SYNC_MOUNT or YIELD request. Never waits. */
    void onRequest(RpcRequest request) {
        if (request.method() == Rpcs.YIELD) {
            io.yieldEpochs();
            request.reply(YieldReply.getDefaultInstance());
            return;
        }
        var _ =
                CompletableFuture.runAsync(flush::sync, blocking)
                        .orTimeout(SYNC_S, TimeUnit.SECONDS)
                        .whenComplete(
                                (_, failure) ->
                                        request.reply(
                                                SyncMountReply.newBuilder()
                                                        .setIncomplete(failure != null)
                                                        .setNarrowed(true)
                                                        .build()));
    }
}
