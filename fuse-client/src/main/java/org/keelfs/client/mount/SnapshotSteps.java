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

/** A mount's part in the making of a snapshot (DESIGN, "Snapshots"). Thread-safe. */
record SnapshotSteps(FinalFlush flush, ChunkIo io, Executor blocking) {
    /**
     * The answer comes after this time at the latest. The server takes a longer silence for a dead
     * mount.
     */
    private static final long SYNC_S = 8;

    /** Answers SYNC_MOUNT or YIELD. Never waits. */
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
                                                        .build()));
    }
}
