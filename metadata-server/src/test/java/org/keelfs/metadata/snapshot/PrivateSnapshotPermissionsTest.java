package org.keelfs.metadata.snapshot;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.metadata.transaction.CreateVolumeTransaction;
import org.keelfs.model.VolumeRole;
import org.keelfs.schema.MemberRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/** The rights to manage and to list the snapshots of a private volume. */
final class PrivateSnapshotPermissionsTest {
    private final Tables tables = StoredTables.inMemory();

    private PeerIdentity user(String name, int uid) {
        tables.users().putUser(new UserRow(name, uid, name, 0, List.of()));
        return new PeerIdentity(Role.PERSON, PeerIdentity.nameOfUser(name), "", 1, Set.of(), name);
    }

    private Errno refusal(PeerIdentity caller) {
        return assertThrows(
                        FsException.class, () -> SnapshotService.managed(tables, caller, "diary"))
                .errno();
    }

    @Test
    void theOwnerManagesAMemberListsAndOthersSeeNoVolume() {
        PeerIdentity alice = user("alice", 1001);
        PeerIdentity bob = user("bob", 1002);
        PeerIdentity carol = user("carol", 1003);
        var owner = new VolumeOwner("alice", "alice", "keys", 0, new byte[0]);
        int id =
                new CreateVolumeTransaction("diary", 1 << 20, 1, new byte[0], 1001, 1001, 1, owner)
                        .apply(tables)
                        .id();
        for (String name : List.of("alice", "bob")) {
            tables.users()
                    .putMember(
                            id,
                            new MemberRow(name, name, VolumeRole.WRITER, new byte[1], new byte[0]));
        }
        tables.users().putRole("carol", "diary", VolumeRole.ROOT);

        assertEquals(id, SnapshotService.managed(tables, alice, "diary").id());
        assertEquals(id, SnapshotService.visible(tables, bob, "diary").id());
        assertEquals(Errno.EPERM, refusal(bob));
        assertEquals(Errno.ENOENT, refusal(carol));
        assertEquals(
                Errno.ENOENT, refusal(new PeerIdentity(Role.CLIENT, "host", "", 1, Set.of(), "")));
    }
}
