package org.keelfs.metadata.join;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.schema.InvitationRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;

/** The rows of invitations. */
final class InviteTransactionTest {
    private static final long MINUTE_MS = 60_000;
    private static final PeerIdentity ADMIN =
            new PeerIdentity(Role.ADMIN, "admin", "", 0, Set.of());

    private final Tables tables = StoredTables.inMemory();

    private static InviteTransaction invite(int number, long nowMs) {
        var request =
                InviteRequest.newBuilder()
                        .setMinutes(1)
                        .setProof(ByteString.copyFromUtf8("proof" + number));
        return InviteTransaction.of(request.build(), ADMIN, nowMs);
    }

    @Test
    void openInvitationsHaveALimitAndEndAfterTheirTime() {
        for (int i = 1; i < InviteTransaction.OPEN_MAX; i++) {
            tables.authority().putInvitation(invite(i, 0).invitation());
        }
        assertTrue(invite(0, 0).apply(tables));
        FsException full =
                assertThrows(FsException.class, () -> invite(-1, MINUTE_MS - 1).apply(tables));
        assertEquals(Errno.EAGAIN, full.errno());
        assertTrue(invite(-1, MINUTE_MS).apply(tables));
        assertEquals(1, tables.authority().invitations().size());
    }

    @Test
    void aRepeatedCallDoesNotOpenAUsedInvitation() {
        InvitationRow open = invite(1, 0).invitation();
        assertTrue(invite(1, 0).apply(tables));
        var used =
                new InvitationRow(
                        open.id(),
                        open.request(),
                        "admin",
                        0,
                        MINUTE_MS,
                        new byte[] {1},
                        new byte[0]);
        var admit = new AdmitTransaction(used, List.of(), List.of(), List.of());
        assertTrue(admit.apply(tables));
        assertFalse(invite(1, 1).apply(tables));
        assertThrows(FsException.class, () -> admit.apply(tables));
    }
}
