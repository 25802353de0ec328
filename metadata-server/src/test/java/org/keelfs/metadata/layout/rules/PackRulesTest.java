package org.keelfs.metadata.layout.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Attributes;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.FileType;
import org.keelfs.model.IdRanges;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.Chunks;
import org.keelfs.namespace.Packs;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackTotals;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.schema.VolumeRow;

final class PackRulesTest {
    private static final InodeId FILE = new InodeId(7);
    private static final ChunkPosition AT = new ChunkPosition(FILE, 0);
    private static final ChunkId CHUNK = new ChunkId(1);
    private static final SessionId SESSION = new SessionId(1);
    private static final long EPOCH = 5;
    private static final long PACK = 10;
    private static final IdRanges IDS = new IdRanges(List.of(new IdRanges.Range(1000, 1000)));
    private static final SessionPrivileges WRITER =
            new SessionPrivileges(VolumeRole.WRITER, IDS, IDS, null);
    private static final ReplicaSet NODES =
            new ReplicaSet(List.of(new NodeId(1), new NodeId(2), new NodeId(3)));
    private static final List<byte[]> HASHES = Collections.nCopies(3, new byte[32]);
    private final Tables tables = StoredTables.inMemory();
    private final PackRules rules = new PackRules();
    private final ChunkRow chunk = ChunkRow.created(CHUNK, FILE, 0, EPOCH, new byte[1], NODES, 0);

    @BeforeEach
    void createFile() {
        tables.putVolume(new VolumeRow(1, "main", 1 << 20, 3, new byte[0], InodeId.ROOT, null));
        tables.putCounter(Counter.CHUNK, 100);
        chmod(0666);
        Chunks.add(tables, chunk);
    }

    private void chmod(int mode) {
        var attributes =
                new Attributes(
                        FILE, FileType.REGULAR, mode, 0, 0, 1, 0, 1 << 20, 256, 0, 0, 0, 0, 0, 1);
        tables.putInode(new InodeRow(attributes, 1, InodeId.ROOT, 0, 0, 0, 0, new byte[0], false));
    }

    private static PackDraft draft(
            SessionPrivileges privileges, ChunkPosition at, ChunkId replaced, long id) {
        List<Fragment> fragments =
                NODES.nodes().stream()
                        .map(
                                node ->
                                        new Fragment(
                                                new ChunkId(id + node.value()),
                                                node,
                                                6,
                                                new byte[0]))
                        .toList();
        return new PackDraft(
                SESSION,
                privileges,
                at,
                replaced,
                EPOCH,
                new PackRow(
                        id,
                        1,
                        6,
                        3,
                        new PackForm(ErasureCode.XOR, 258, 256, new byte[1], new byte[32]),
                        fragments,
                        0),
                false);
    }

    private void assertRefused(Errno errno, SessionPrivileges privileges) {
        assertEquals(
                errno,
                assertThrows(
                                FsException.class,
                                () ->
                                        rules.commit(
                                                tables, draft(privileges, AT, CHUNK, PACK), HASHES))
                        .errno());
        assertNull(tables.packs().pack(PACK));
    }

    private List<Long> garbage() {
        return tables.garbageAfter(0, 99).stream().map(row -> row.chunk().value()).toList();
    }

    @Test
    void aChunkThatMayHaveChangedIsNotReplaced() {
        for (ChunkRow changed :
                List.of(
                        chunk.withEpoch(EPOCH + 1).withOpened(),
                        chunk.withEpoch(EPOCH),
                        chunk.takenOver(9),
                        chunk.withExposed())) {
            tables.putChunk(changed);
            assertRefused(Errno.EAGAIN, SessionPrivileges.ROOT);
        }
    }

    @Test
    void aCloneOrAChmodDuringThePackingCounts() {
        rules.require(tables, WRITER, AT, CHUNK, EPOCH);
        chmod(0644);
        assertRefused(Errno.EACCES, WRITER);
        chmod(0666);
        tables.putChunk(chunk.frozen());
        assertRefused(Errno.EPERM, WRITER);
    }

    @Test
    void aPackLastsAsLongAsAChunkLiesOverIt() {
        rules.commit(tables, draft(WRITER, AT, CHUNK, PACK), HASHES);
        assertEquals(List.of(1L), garbage());
        assertEquals(new PackTotals(1, 256, 768, 390, 0, 0), tables.packs().totals());
        ChunkRow over =
                Objects.requireNonNull(
                        new ChunkChange.OverPack(AT, CHUNK, EPOCH, 9, NODES).apply(tables));
        assertNull(tables.packs().packed(CHUNK));
        assertEquals(PACK, Packs.at(tables, FILE, 0));
        assertEquals(List.of(1L), garbage());
        tables.putChunk(over.withOpened().handedOver(null));
        rules.commit(tables, draft(WRITER, AT, over.id(), 20), HASHES);
        assertEquals(List.of(1L, 11L, 12L, 13L, 101L), garbage());
        assertNull(tables.packs().packOf(new ChunkId(11)));
        assertEquals(
                20, Objects.requireNonNull(tables.packs().withFingerprint(1, new byte[32])).id());
        assertEquals(new PackTotals(1, 256, 768, 390, 0, 0), tables.packs().totals());
    }

    @Test
    void draftsAreBoundedAndOneThatIsBeingCommittedOutlivesItsSession() {
        var drafts = new PackDrafts();
        PackDraft committing = draft(WRITER, AT, CHUNK, PACK);
        assertEquals(List.of(), drafts.add(committing));
        drafts.onCommitting(committing);
        assertEquals(
                4,
                IntStream.range(0, 20)
                        .map(
                                i ->
                                        drafts.add(
                                                        draft(
                                                                WRITER,
                                                                new ChunkPosition(FILE, i),
                                                                CHUNK,
                                                                100 + 10L * i))
                                                .size())
                        .sum());
        assertFalse(drafts.isPending(new ChunkId(101)));
        assertEquals(16, drafts.endWithout(_ -> false).size());
        assertTrue(drafts.isPending(new ChunkId(11)));
        drafts.onEnded(committing);
        assertFalse(drafts.isPending(new ChunkId(11)));
    }

    @Test
    void aChunkOfASnapshotIsPackedByTheOwnerOfAPrivateVolumeOnly() {
        tables.snapshots().add(new SnapshotRow(1, 1, "s", 0, false, false, new byte[0]));
        var alice = new SessionPrivileges(VolumeRole.WRITER, IDS, IDS, 1000);
        tables.users().putUser(new UserRow("alice", 1000, "account", 0, List.of()));
        assertRefused(Errno.EPERM, alice);
        tables.putVolume(
                new VolumeRow(
                        1,
                        "main",
                        1 << 20,
                        3,
                        new byte[0],
                        InodeId.ROOT,
                        new VolumeOwner("alice", "account", "r", 0, new byte[0])));
        assertRefused(
                Errno.EPERM,
                new SessionPrivileges(VolumeRole.WRITER, IdRanges.of(1001), IDS, 1001));
        tables.putChunk(chunk.frozen());
        assertRefused(Errno.EPERM, alice);
        // A backup of the metadata may have the chunk in the file of another user.
        tables.putChunk(chunk.frozen().withReferences(1));
        assertRefused(Errno.EPERM, alice);
        tables.putChunk(chunk);
        rules.commit(tables, draft(alice, AT, CHUNK, PACK), HASHES);
    }

    @Test
    void aBackupKeepsTheReplicasThatALimitedWriterPacks() {
        tables.snapshots()
                .add(new SnapshotRow(1, 1, "", 0, false, false, new byte[0], List.of(7L)));
        assertNull(tables.inode(FILE.inSnapshot(1)));
        rules.commit(tables, draft(WRITER, AT, CHUNK, PACK), HASHES);
        assertEquals(PACK, Packs.at(tables, FILE, 0));
        assertEquals(1, Objects.requireNonNull(tables.chunk(CHUNK)).references());
        assertEquals(List.of(), garbage());
    }
}
