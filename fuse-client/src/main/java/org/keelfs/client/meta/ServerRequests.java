package org.keelfs.client.meta;

import java.util.concurrent.Executor;
import java.util.function.LongPredicate;
import org.keelfs.base.FsException;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.LockNoticeReply;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.RecallReply;
import org.keelfs.wire.proto.MetadataProto.RecallRequest;
import org.keelfs.wire.proto.SnapshotProto.SyncMountRequest;

/**
 * Handles the requests that the metadata server sends to a mount, such as lease recalls, by passing
 * them to the {@link SessionListener}. Recalls and lock notices for an earlier session are
 * acknowledged and ignored. Runs on an event loop, and never blocks.
 *
 * @param isCurrent whether a session id is that of the mount's current session
 * @param renew renews the session and waits for that, or throws
 * @param blocking runs tasks that wait, each on a thread of its own
 */
record ServerRequests(
        SessionListener listener,
        ServerNews news,
        LongPredicate isCurrent,
        Runnable renew,
        Executor blocking)
        implements RpcHandler {

    @Override
    public void onRequest(RpcRequest request) {
        Rpc<?, ?> method = request.method();
        if (method == Rpcs.RECALL) {
            onRecall(request);
        } else if (method == Rpcs.QUOTA_NOTICE) {
            blocking.execute(() -> news.onQuotaNotice(request));
        } else if (method == Rpcs.DIAGNOSE) {
            blocking.execute(() -> request.reply(listener.diagnose()));
        } else if (method == Rpcs.SYNC_MOUNT
                && request.decode(SyncMountRequest.parser()).getNarrows()) {
            blocking.execute(
                    () -> {
                        try {
                            renew.run(); // The reply has the new permissions.
                            listener.onSnapshotStep(request);
                        } catch (FsException e) {
                            request.fail(RpcStatus.BUSY, String.valueOf(e.getMessage()));
                        }
                    });
        } else if (method == Rpcs.SYNC_MOUNT || method == Rpcs.YIELD) {
            listener.onSnapshotStep(request);
        } else if (method == Rpcs.LOCK_NOTICE) {
            LockNoticeRequest notice = request.decode(LockNoticeRequest.parser());
            if (isCurrent.test(notice.getSession())) {
                blocking.execute(() -> listener.onLockNotice(notice));
            }
            request.reply(LockNoticeReply.getDefaultInstance());
        } else {
            request.fail(RpcStatus.REFUSED, "a mount does not handle " + method);
        }
    }

    private void onRecall(RpcRequest request) {
        RecallRequest recalls = request.decode(RecallRequest.parser());
        if (isCurrent.test(recalls.getSession())) {
            listener.onRecalls(recalls.getRecallsList());
        }
        request.reply(RecallReply.getDefaultInstance());
    }
}
