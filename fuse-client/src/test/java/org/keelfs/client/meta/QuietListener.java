package org.keelfs.client.meta;

import java.util.List;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.wire.proto.MetadataProto.DiagnoseReply;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.Recall;

/** Whom nothing that happens to the session concerns. */
public class QuietListener implements SessionListener {
    @Override
    public long writeBackProgress() {
        return 0;
    }

    @Override
    public MountReport report() {
        return MountReport.getDefaultInstance();
    }

    @Override
    public DiagnoseReply diagnose() {
        return DiagnoseReply.getDefaultInstance();
    }

    @Override
    public void onRecalls(List<Recall> recalls) {}

    @Override
    public void onLockNotice(LockNoticeRequest notice) {}

    @Override
    public void onSessionLost() {}

    @Override
    public void onSuspended() {}

    @Override
    public byte[] onIdentityInUse(String message) {
        throw new AssertionError(message);
    }

    @Override
    public void onServerRestarted(RestartedServer server) {}

    @Override
    public void onSnapshotStep(RpcRequest request) {}
}
