package org.keelfs.client.pack;

import org.keelfs.wire.proto.PackProto.BeginPackRequest;
import org.keelfs.wire.proto.PackProto.CommitPackReply;
import org.keelfs.wire.proto.PackProto.CommitPackRequest;
import org.keelfs.wire.proto.PackProto.PackGrant;

/**
 * The calls of a packer to the metadata server, in its session. They wait, and a refusal is an
 * errno in the answer.
 */
public interface PackCalls {
    /** BEGIN_PACK. The request has no session yet. */
    PackGrant begin(BeginPackRequest request);

    /** COMMIT_PACK. The request has no session yet. */
    CommitPackReply commit(CommitPackRequest request);
}
