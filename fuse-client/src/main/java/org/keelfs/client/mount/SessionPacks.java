package org.keelfs.client.mount;

import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.pack.PackCalls;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.PackProto.BeginPackRequest;
import org.keelfs.wire.proto.PackProto.CommitPackReply;
import org.keelfs.wire.proto.PackProto.CommitPackRequest;
import org.keelfs.wire.proto.PackProto.PackGrant;

/** Sends the calls that begin and commit an erasure-coded chunk (pack) in this client's session. */
record SessionPacks(MetadataSession session) implements PackCalls {
    @Override
    public PackGrant begin(BeginPackRequest request) {
        return session.call(Rpcs.BEGIN_PACK, id -> request.toBuilder().setSession(id).build());
    }

    @Override
    public CommitPackReply commit(CommitPackRequest request) {
        return session.call(Rpcs.COMMIT_PACK, id -> request.toBuilder().setSession(id).build());
    }
}
