package org.keelfs.metadata.log;

import java.util.List;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;

/** The metadata servers of the cluster, as this process sees them. Thread-safe; never blocks. */
public interface MetadataGroup {
    /** The members and their leader. */
    FindLeaderReply view();

    /** The state of each member, by name. Only the leader knows that of the others. */
    List<MemberStatus> status();

    /**
     * How long calls have been held back from the services while waiting for a commit (R10), or 0.
     */
    default long callDelayNs() {
        return 0;
    }
}
