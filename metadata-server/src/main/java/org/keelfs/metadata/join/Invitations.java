package org.keelfs.metadata.join;

import com.google.protobuf.ByteString;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;

/**
 * The open invitations. Each works once, and for a limited time. They are in memory only, so a
 * restart of the server ends them. Thread-safe.
 */
final class Invitations {
    /** Each takes up to 9 kB, usually 300 bytes. */
    static final int OPEN_MAX = 2_000;

    /**
     * @param inviter the administrator who has asked for it
     */
    record Invitation(InviteRequest request, PeerIdentity inviter, long expiresNs) {}

    private final Map<ByteString, Invitation> open = new HashMap<>();

    /** Returns false when too many invitations are open. */
    synchronized boolean add(InviteRequest request, PeerIdentity inviter, long nowNs) {
        open.values().removeIf(invitation -> nowNs - invitation.expiresNs >= 0);
        if (open.size() >= OPEN_MAX) {
            return false;
        }
        long lifeNs = TimeUnit.MINUTES.toNanos(request.getMinutes());
        open.put(request.getProof(), new Invitation(request, inviter, nowNs + lifeNs));
        return true;
    }

    /** An open invitation. Null: there is none, it was used before, or its time is over. */
    synchronized @Nullable Invitation find(ByteString proof, long nowNs) {
        Invitation invitation = open.get(proof);
        return invitation == null || nowNs - invitation.expiresNs >= 0 ? null : invitation;
    }

    /** Uses an invitation up. */
    synchronized void use(ByteString proof) {
        open.remove(proof);
    }
}
