package org.keelfs.metadata.lock;

import com.google.protobuf.ByteString;
import java.security.MessageDigest;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.lock.InodeLocks;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.RangeLock;
import org.keelfs.metadata.lock.table.LockTable;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.security.capability.CapabilityKeys;
import org.keelfs.wire.LockCodec;
import org.keelfs.wire.proto.MetadataProto.LockProof;
import org.keelfs.wire.proto.MetadataProto.LockRequest;

/**
 * Decides between two sessions that reclaim conflicting locks from a new server. Each reply to a
 * session carries a signed and numbered list of its locks on that inode. No server grants a lock
 * beside a conflicting one, so the claim with the later proof is the true one. Confined to the
 * service's executor.
 */
public final class LockProofs {
    /** A session with more ranges of one file gets no proof, because each reply would list them. */
    private static final int RANGES_MAX = 64;

    /** Limit of {@link #ranks}, at about 100 bytes each. A forgotten claim stands. */
    private static final int RANKS_MAX = 100_000;

    private record Claim(SessionId session, InodeId inode) {}

    private final CapabilityKeys keys;
    private final LockTable table;

    /** The rank of the accepted claims of unprivileged sessions. */
    private final Map<Claim, Long> ranks = BoundedMap.lru(RANKS_MAX);

    private long lastNumber;

    /**
     * @param floor above the numbers of all proofs of earlier servers
     */
    public LockProofs(CapabilityKeys keys, LockTable table, long floor) {
        this.keys = keys;
        this.table = table;
        this.lastNumber = floor;
    }

    /** Returns a proof of what a session has now, or null if it gets none. */
    @Nullable LockProof issue(SessionId session, InodeId inode) {

        List<RangeLock> held = table.held(inode, session);
        boolean delegated = session.equals(table.delegatedTo(inode));
        if (held.size() > RANGES_MAX || (held.isEmpty() && !delegated)) {
            return null;
        }
        var proof =
                LockProof.newBuilder()
                        .setNumber(++lastNumber)
                        .addAllLocks(held.stream().map(LockCodec::encode).toList())
                        .setDelegated(delegated);
        return proof.setMac(macOf(session, inode, proof.build())).build();
    }

    private ByteString macOf(SessionId session, InodeId inode, LockProof proof) {
        var signed =
                LockRequest.newBuilder()
                        .setSession(session.value())
                        .setInode(inode.value())
                        .setProof(proof.toBuilder().clearMac());
        return keys.authenticate("keelfs locks", signed.build().toByteString());
    }

    /** How credible a claim is: the number of its proof, or 0 if that does not cover it. */
    long rank(SessionId session, InodeId inode, LockOp.Reclaim claim, LockProof proof) {
        if (!MessageDigest.isEqual(
                macOf(session, inode, proof).toByteArray(), proof.getMac().toByteArray())) {
            return 0;
        }
        var held = new InodeLocks();
        proof.getLocksList().forEach(lock -> held.put(LockCodec.decode(session, lock)));
        boolean covers =
                proof.getDelegated()
                        || (!claim.delegated() && claim.locks().stream().allMatch(held::covers));
        return covers ? proof.getNumber() : 0;
    }

    /**
     * Notes an accepted claim. Several claims of a session are as credible as the least of them.
     */
    void onReclaimed(SessionId session, InodeId inode, long rank) {
        ranks.merge(new Claim(session, inode), rank, Math::min);
    }

    /** Whether the accepted claim of a session is less credible than one of this rank. */
    boolean isBelow(SessionId session, InodeId inode, long rank) {
        return ranks.getOrDefault(new Claim(session, inode), Long.MAX_VALUE) < rank;
    }
}
