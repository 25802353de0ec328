package org.keelfs.client.pack;

import org.keelfs.wire.proto.PackProto.BeginPackRequest;
import org.keelfs.wire.proto.PackProto.CommitPackReply;
import org.keelfs.wire.proto.PackProto.CommitPackRequest;
import org.keelfs.wire.proto.PackProto.PackGrant;

/**
 * The calls with which a {@link Packer} begins and commits an erasure-coded chunk (pack) at the
 * metadata server. They block, and a refusal is returned as an errno in the reply.
 */
public interface PackCalls {
    /** BEGIN_PACK. The request has no session yet. */
    PackGrant begin(BeginPackRequest request);

    /** COMMIT_PACK. The request has no session yet. */
    CommitPackReply commit(CommitPackRequest request);
}
