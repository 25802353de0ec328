package org.keelfs.metadata.join;

import java.util.concurrent.TimeUnit;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.AuthorityTables;
import org.keelfs.schema.InvitationRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;

/**
 * Creates an invitation, and deletes expired ones. Repeating the transaction changes nothing, so it
 * cannot reopen a used invitation.
 *
 * @param nowMs milliseconds since 1970
 */
record InviteTransaction(InvitationRow invitation, long nowMs) implements Transaction<Boolean> {
    /** Maximum number of open invitations. Each takes up to 9 kB, usually 300 bytes. */
    static final int OPEN_MAX = 2_000;

    /** The command for the request of an administrator. */
    static InviteTransaction of(InviteRequest request, PeerIdentity inviter, long nowMs) {
        byte[] none = {};
        return new InviteTransaction(
                new InvitationRow(
                        IssuedCertificates.sha256(request.getProof().toByteArray()),
                        request.toBuilder()
                                .clearProof()
                                .clearBackupKeyProof()
                                .build()
                                .toByteArray(),
                        inviter.commonName(),
                        inviter.issuedMs(),
                        nowMs + TimeUnit.MINUTES.toMillis(request.getMinutes()),
                        none,
                        none),
                nowMs);
    }

    @Override
    public Boolean apply(Tables tables) {
        AuthorityTables rows = tables.authority();
        if (rows.invitation(invitation.id()) != null) {
            return false;
        }
        int open = 0;
        for (InvitationRow each : rows.invitations()) {
            if (each.expiresMs() <= nowMs) {
                rows.deleteInvitation(each);
            } else if (each.isOpen()) {
                open++;
            }
        }
        if (open >= OPEN_MAX) {
            throw new FsException(Errno.EAGAIN, OPEN_MAX + " invitations are open already");
        }
        rows.putInvitation(invitation);
        return true;
    }
}
