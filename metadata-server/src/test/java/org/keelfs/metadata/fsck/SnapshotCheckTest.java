package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Clock;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.tables.Family;
import org.keelfs.metadata.tables.MemoryKeys;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Chunks;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.Removals;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/** The check of tables in which snapshots have the chunk of /file. */
final class SnapshotCheckTest {
    private static final int VOLUME = 1;
    private static final Origin ROOT = new Origin(new SessionId(1), VOLUME, Caller.ROOT, 7);

    private final MemoryKeys keys = new MemoryKeys();
    private final Tables tables = new StoredTables(keys);
    private InodeId file = InodeId.ROOT;
    private ChunkRow chunk;

    @BeforeEach
    void fill() {
        tables.putVolume(new VolumeRow(VOLUME, "v", 1 << 20, 1, new byte[0], InodeId.ROOT));
        var _ = RootDirectory.create(tables, VOLUME, 0, 0, 0777, 1);
        file =
                Objects.requireNonNull(
                                apply(CreateCommand.of(InodeId.ROOT, Name.of("file"), 0100644))
                                        .inode())
                        .inode();
        chunk =
                Objects.requireNonNull(
                        new ChunkChange.Create(
                                        file,
                                        0,
                                        10,
                                        0,
                                        new byte[1],
                                        new ReplicaSet(List.of(new NodeId(1))))
                                .apply(tables));
        apply(new WriteBackCommand(file, 5, 0, 0, 1, false, 0));
        for (String name : List.of("a", "b", "c")) {
            tables.snapshots()
                    .add(
                            new SnapshotRow(
                                    VOLUME,
                                    tables.snapshots().drawNumbers(VOLUME, 1),
                                    name,
                                    0,
                                    false,
                                    false,
                                    new byte[0]));
        }
        apply(
                new SetAttributesCommand(
                        file, null, null, null, 0L, null, null, null, false, false, true, true, 0));
        var _ = Removals.step(tables, new InodeId(0), Integer.MAX_VALUE);
        assertEquals(List.of(), check());
    }

    private <P> CommandOutcome apply(NamespaceCommand<P> command) {
        return command.apply(command.check(tables, ROOT), tables, ROOT);
    }

    private List<Finding> check() {
        List<Finding> found = new ArrayList<>();
        new TableCheck(tables, Clock.SYSTEM, _ -> {}, found::add).run();
        return found;
    }

    private List<Finding.Kind> kinds() {
        return check().stream().map(Finding::kind).toList();
    }

    private void deleteAll(Family family) {
        List<byte[]> all = new ArrayList<>();
        keys.scan(family, new byte[0], new byte[0], (key, _) -> all.add(key));
        all.forEach(key -> keys.delete(family, key));
    }

    @Test
    void aLostChunkIsNamedInAllItsSnapshots() {
        var lost = new Finding(Finding.Kind.LOST, file, chunk.id(), "", null);
        assertEquals(
                "v:/.snapshots/a/file, v:/.snapshots/b/file, v:/.snapshots/c/file",
                String.join(", ", new FindingPaths(tables, List.of(lost), _ -> {}).of(lost)));
    }

    @Test
    void theTruncatedFileDoesNotMakeTheChunkAnEmptyOne() {
        assertFalse(ReplicaSearch.isBeyondTheSize(tables, chunk));
        assertEquals(5, Objects.requireNonNull(Chunks.fileOf(tables, chunk)).attributes().size());
    }

    @Test
    void aWrongNumberOfSnapshotsIsRepaired() {
        tables.putCounter(Counter.SNAPSHOTS, 0);
        assertTrue(Objects.requireNonNull(check().getFirst().repair()).apply(tables));
        assertEquals(List.of(), check());
    }

    @Test
    void anIndexWithoutItsOldRowsIsFound() {
        deleteAll(Family.PAST);
        assertEquals(List.of(Finding.Kind.LAYERS, Finding.Kind.UNUSED_CHUNK), kinds());
    }

    @Test
    void aMissingListOfLayersIsFound() {
        keys.delete(Family.CLUSTER, new byte[] {81, 0, 0, 0, VOLUME});
        assertEquals(List.of(Finding.Kind.LAYERS), kinds());
    }

    @Test
    void noRepairDropsTheReferenceOfAnOldRowThatTheIndexLacks() {
        InodeId clone =
                Objects.requireNonNull(
                                apply(CreateCommand.of(InodeId.ROOT, Name.of("clone"), 0100644))
                                        .inode())
                        .inode();
        apply(new CloneCommand(file.inSnapshot(3), clone, 0, 0, 1, 5, 0, false));
        assertEquals(List.of(), check());
        deleteAll(Family.LAYER);
        assertEquals(List.of(Finding.Kind.LAYERS, Finding.Kind.REFERENCES), kinds());
        assertNull(check().getLast().repair());
    }
}
