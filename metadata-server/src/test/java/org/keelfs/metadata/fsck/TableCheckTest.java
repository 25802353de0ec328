package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Clock;
import org.keelfs.base.FsException;
import org.keelfs.metadata.fsck.Finding.Kind;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.namespace.VolumeRemovals;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Caller;
import org.keelfs.model.ChunkId;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.InodeEdit;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.Orphans;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.Removals;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.RowRepair;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/** Each test damages the tables, and the check has to find exactly that. */
final class TableCheckTest {
    private static final int VOLUME = 1;
    private static final int CHUNK_BYTES = 1 << 20;
    private static final ReplicaSet NODES =
            new ReplicaSet(List.of(new NodeId(1), new NodeId(2), new NodeId(3)));
    private static final Origin ROOT = new Origin(new SessionId(1), VOLUME, Caller.ROOT, 7);

    private final Tables tables = StoredTables.inMemory();
    private long epoch = 10;

    /** /dir/sub, /dir/file with two chunks, and /link, which is the same file. */
    private InodeId dir = InodeId.ROOT;

    private InodeId sub = InodeId.ROOT;
    private InodeId file = InodeId.ROOT;

    @BeforeEach
    void fill() {
        tables.putVolume(new VolumeRow(VOLUME, "v", CHUNK_BYTES, 3, new byte[0], InodeId.ROOT));
        var _ = RootDirectory.create(tables, VOLUME, 0, 0, 0777, 1);
        dir = make(InodeId.ROOT, "dir", FileType.DIRECTORY);
        sub = make(dir, "sub", FileType.DIRECTORY);
        file = make(dir, "file", FileType.REGULAR);
        apply(new LinkCommand(file, InodeId.ROOT, Name.of("link")));
        addChunk(file, 0);
        addChunk(file, 1);
        apply(new WriteBackCommand(file, CHUNK_BYTES + 5L, 0, 0, 300, false, 0));
        assertEquals(List.of(), check());
    }

    private CommandOutcome apply(NamespaceCommand<?> command) {
        return applyPlan(command);
    }

    private <P> CommandOutcome applyPlan(NamespaceCommand<P> command) {
        return command.apply(command.check(tables, ROOT), tables, ROOT);
    }

    private InodeId make(InodeId parent, String name, FileType type) {
        var create = CreateCommand.of(parent, Name.of(name), type.modeBits() | 0777);
        var made = apply(create).inode();
        assertNotNull(made);
        return made.inode();
    }

    private void addChunk(InodeId inode, long index) {
        var _ = new ChunkChange.Create(inode, index, ++epoch, 0, new byte[1], NODES).apply(tables);
    }

    private List<Finding> check() {
        List<Finding> found = new ArrayList<>();
        new TableCheck(tables, Clock.SYSTEM, _ -> {}, found::add).run();
        return found;
    }

    private InodeRow row(InodeId id) {
        InodeRow row = tables.inode(id);
        assertNotNull(row);
        return row;
    }

    private ChunkId chunk(long index) {
        ChunkId chunk = tables.chunkAt(file, index);
        assertNotNull(chunk);
        return chunk;
    }

    /** The check finds this alone, and after its repair nothing. */
    private Finding foundAndRepaired(Kind kind, String path) {
        Finding finding = found(kind, path);
        RowRepair repair = finding.repair();
        assertNotNull(repair);
        assertTrue(repair.apply(tables));
        assertEquals(List.of(), check());
        return finding;
    }

    private Finding found(Kind kind, String path) {
        List<Finding> found = check();
        assertEquals(List.of(kind), found.stream().map(Finding::kind).toList(), found::toString);
        Finding finding = found.getFirst();
        assertEquals(path, String.join(", ", new FindingPaths(tables, found, _ -> {}).of(finding)));
        return finding;
    }

    private void damage(InodeId inode, int links, InodeId parent, long size, long trimBound) {
        long version = row(inode).attributes().version();
        assertTrue(
                new RowRepair.Inode(inode, version, links, parent, size, trimBound).apply(tables));
    }

    @Test
    void aChunkThatWaitsForItsFileIsNoFinding() {
        InodePool pool = InodePool.EMPTY.refilled(tables);
        tables.putSession(SessionRow.open(ROOT.session(), VOLUME, pool));
        var unknown = new InodeId(pool.first());
        assertNotNull(
                new ChunkChange.Create(
                                unknown, 3, ++epoch, ROOT.session().value(), new byte[1], NODES)
                        .apply(tables));
        assertEquals(List.of(), check());

        tables.deletePin(unknown, ROOT.session());
        assertEquals(List.of(Kind.UNUSED_CHUNK), check().stream().map(Finding::kind).toList());
    }

    @Test
    void aWrongLinkCountOfAFileIsFoundAndRepaired() {
        damage(file, 3, new InodeId(0), CHUNK_BYTES + 5L, 2L * CHUNK_BYTES);
        foundAndRepaired(Kind.LINK_COUNT, "v:/dir/file");
        assertEquals(2, row(file).attributes().linkCount());
    }

    @Test
    void aWrongLinkCountOfADirectoryIsFoundAndRepaired() {
        damage(dir, 7, InodeId.ROOT, 4096, 0);
        foundAndRepaired(Kind.LINK_COUNT, "v:/dir");
        assertEquals(3, row(dir).attributes().linkCount());
    }

    @Test
    void aWrongParentIsFoundAndRepaired() {
        damage(sub, 2, InodeId.ROOT, 4096, 0);
        Finding finding = found(Kind.PARENT, "v:/dir/sub");
        assertNotNull(finding.repair());
        foundAndRepaired(Kind.PARENT, "v:/dir/sub");
        assertEquals(dir, row(sub).parent());
    }

    @Test
    void aRepairComesTooLateWhenTheInodeHasChanged() {
        damage(file, 3, new InodeId(0), CHUNK_BYTES + 5L, 2L * CHUNK_BYTES);
        RowRepair repair = found(Kind.LINK_COUNT, "v:/dir/file").repair();
        assertNotNull(repair);
        apply(new LinkCommand(file, dir, Name.of("third")));
        assertEquals(false, repair.apply(tables));
        assertEquals(4, row(file).attributes().linkCount());
    }

    @Test
    void aRepairKeepsTheBoundThatAWriterRaisedAfterTheCheck() {
        damage(file, 3, new InodeId(0), CHUNK_BYTES + 5L, 2L * CHUNK_BYTES);
        RowRepair repair = found(Kind.LINK_COUNT, "v:/dir/file").repair();
        assertNotNull(repair);
        addChunk(file, 4);
        assertTrue(repair.apply(tables));
        assertEquals(5L * CHUNK_BYTES, row(file).trimBound());
    }

    @Test
    void chunksBehindTheEndAreErasedBeforeTheFileGrows() {
        damage(file, 2, new InodeId(0), 5, 0);
        var _ = InodeEdit.of(row(file)).trimBound(0).putUnseen(tables);
        foundAndRepaired(Kind.SIZE, "v:/dir/file");
        assertEquals(2L * CHUNK_BYTES, row(file).trimBound());
    }

    @Test
    void aNameWithoutAnInodeIsFound() {
        tables.putEntry(dir, new EntryRow(Name.of("gone"), new InodeId(99), FileType.REGULAR, 99));
        assertNull(found(Kind.DANGLING_NAME, "v:/dir").repair());
    }

    private void removeName(InodeId parent, String name) {
        EntryRow entry = tables.entry(parent, Name.of(name));
        assertNotNull(entry);
        tables.deleteEntry(parent, entry);
    }

    @Test
    void aFileWithoutANameGetsOneInLostAndFound() {
        removeName(InodeId.ROOT, "link");
        removeName(dir, "file");
        foundAndRepaired(Kind.UNREACHABLE, file.toString());
        InodeId holder = entry(InodeId.ROOT, "lost+found");
        assertEquals(file, entry(holder, Long.toString(file.value())));
        assertEquals(1, row(file).attributes().linkCount());
        assertEquals(2, tables.chunkMapFrom(file, 0, 9).size());
    }

    private InodeId entry(InodeId directory, String name) {
        EntryRow entry = tables.entry(directory, Name.of(name));
        assertNotNull(entry);
        return entry.inode();
    }

    @Test
    void aDirectoryWithoutANameKeepsItsFiles() {
        removeName(InodeId.ROOT, "dir");
        damage(InodeId.ROOT, 2, InodeId.ROOT, 4096, 0);
        foundAndRepaired(Kind.UNREACHABLE, dir.toString());
        damage(file, 3, new InodeId(0), CHUNK_BYTES + 5L, 2L * CHUNK_BYTES);
        assertEquals(1, check().size());
        assertEquals(file, entry(dir, "file"));
    }

    @Test
    void anEmptyFileWithoutANameIsRemoved() {
        InodeId empty = make(dir, "empty", FileType.REGULAR);
        removeName(dir, "empty");
        foundAndRepaired(Kind.UNREACHABLE, empty.toString());
        assertNull(tables.inode(empty));
    }

    @Test
    void anOpenFileWithoutANameIsNoFinding() {
        apply(new PinCommand(file, true));
        apply(new UnlinkCommand(InodeId.ROOT, Name.of("link"), false));
        apply(new UnlinkCommand(dir, Name.of("file"), false));
        assertEquals(List.of(), check());
        tables.deletePin(file, ROOT.session());
        foundAndRepaired(Kind.UNREACHABLE, file.toString());
        assertNull(tables.inode(file));
    }

    @Test
    void wrongReferencesAreFoundAndRepaired() {
        var row = tables.chunk(chunk(1));
        assertNotNull(row);
        tables.putChunk(row.withReferences(2));
        foundAndRepaired(Kind.REFERENCES, "v:/dir/file");
    }

    @Test
    void aSharedChunkWithOneReferenceIsFrozenAgain() {
        InodeId clone = make(dir, "clone", FileType.REGULAR);
        apply(new CloneCommand(file, clone, 0, 0, 1, CHUNK_BYTES, 256, false));
        assertEquals(List.of(), check());
        var unusable = new Finding(Kind.UNUSABLE, file, chunk(0), "", null);
        String both =
                String.join(
                        ", ", new FindingPaths(tables, List.of(unusable), _ -> {}).of(unusable));
        assertEquals("v:/dir/file, v:/link, v:/dir/clone", both);
        var row = tables.chunk(chunk(0));
        assertNotNull(row);
        tables.putChunk(row.withReferences(1));
        foundAndRepaired(Kind.REFERENCES, "v:/dir/file");
    }

    @Test
    void aWrongCountOfUnfinishedCopiesIsFoundAndRepaired() {
        InodeId clone = make(dir, "clone", FileType.REGULAR);
        apply(new CloneCommand(file, clone, 0, 0, 1, CHUNK_BYTES, 256, false));
        ChunkId origin = chunk(0);
        copyOf(clone, 0);
        assertEquals(List.of(), check());
        for (int wrong : new int[] {0, 2}) {
            assertTrue(new RowRepair.CopyCount(origin, 2, 1, wrong).apply(tables));
            foundAndRepaired(Kind.REFERENCES, "v:/dir/file");
        }
    }

    /** A writer gets a copy of the frozen chunk at this position. */
    private void copyOf(InodeId inode, long index) {
        ChunkId frozen = tables.chunkAt(inode, index);
        if (frozen != null) {
            long created = ++epoch;
            var copy = new ChunkChange.Copy(inode, index, frozen, created, ++epoch, 0);
            var _ = copy.apply(tables);
        }
    }

    /** The copy at this position is sealed. */
    private void open(InodeId inode, long index) {
        ChunkId id = tables.chunkAt(inode, index);
        ChunkRow row = id == null ? null : tables.chunk(id);
        if (row != null) {
            var _ = new ChunkChange.Open(row.id(), row.epoch()).apply(tables);
        }
    }

    @Test
    void aPositionWithoutItsChunkIsFound() {
        tables.deleteChunk(chunk(1));
        tables.addTo(Counter.LIVE_CHUNKS, -1);
        assertNull(found(Kind.MISSING_CHUNK, "v:/dir/file").repair());
    }

    @Test
    void aChunkWithoutAPositionIsFound() {
        tables.deleteChunkAt(file, 1);
        assertNull(found(Kind.UNUSED_CHUNK, "v:/dir/file").repair());
    }

    @Test
    void aWrongCounterIsFoundAndRepaired() {
        tables.addTo(Counter.LIVE_INODES, 5);
        foundAndRepaired(Kind.COUNTER, "");
        tables.addTo(Counter.LIVE_CHUNKS, -1);
        foundAndRepaired(Kind.COUNTER, "");
    }

    /** A healthy file system has no finding, whatever programs do, at every moment. */
    @Test
    void noCommandCausesAFinding() {
        var random = new Random(5);
        for (int i = 0; i < 4_000; i++) {
            try {
                step(random);
            } catch (FsException _) {
                // A program gets errors too.
            }
            if (i % 20 == 0) {
                assertEquals(List.of(), check(), "step " + i);
            }
        }
        assertTrue(tables.inodesAfter(new InodeId(0), Integer.MAX_VALUE).size() > 20);
    }

    /** Small steps stop inside of files, and between the names of one file. */
    @Test
    void eachStepOfAVolumesRemovalLeavesConsistentTables() {
        var random = new Random(5);
        for (int i = 0; i < 3_000; i++) {
            try {
                step(random);
            } catch (FsException _) {
                // Most random commands are refused.
            }
        }
        tables.removedVolumes().begin(tables.volumes().getFirst());
        var _ = Orphans.releasePins(tables, ROOT.session(), Integer.MAX_VALUE);
        int steps = 0;
        for (; !VolumeRemovals.step(tables, VOLUME, 1 + random.nextInt(3)); steps++) {
            assertEquals(List.of(), check(), "step " + steps);
        }
        var _ = Removals.step(tables, new InodeId(0), Integer.MAX_VALUE);
        assertTrue(steps > 20);
        assertEquals(List.of(), check());
        assertEquals(List.of(), tables.inodesAfter(new InodeId(0), 1));
        assertEquals(List.of(), tables.chunksAfter(0, 1));
    }

    @Test
    void aVolumeWithWrongNamesIsRemovedAndNoOtherOne() {
        InodeId other = RootDirectory.create(tables, VOLUME + 1, 0, 0, 0777, 1).id();
        tables.putVolume(new VolumeRow(VOLUME + 1, "w", CHUNK_BYTES, 3, new byte[0], other));
        long position = 99;
        for (InodeId named : List.of(dir, InodeId.ROOT, other, new InodeId(99))) {
            tables.putEntry(
                    sub,
                    new EntryRow(Name.of("n" + position), named, FileType.DIRECTORY, position++));
        }
        damage(file, 7, new InodeId(0), CHUNK_BYTES + 5L, 0);
        removeVolume();
        assertEquals(List.of(), check());
        assertEquals(
                List.of(row(other).id()),
                tables.inodesAfter(new InodeId(0), 9).stream().map(InodeRow::id).toList());
    }

    @Test
    void whatHadNoNameInARemovedVolumeIsRemovedByTheRepair() {
        removeName(InodeId.ROOT, "link");
        removeName(InodeId.ROOT, "dir");
        InodeId lone = make(InodeId.ROOT, "lone", FileType.REGULAR);
        addChunk(lone, 0);
        removeName(InodeId.ROOT, "lone");
        removeVolume();
        for (Finding finding : check()) {
            assertTrue(Objects.requireNonNull(finding.repair()).apply(tables));
        }
        finishRemoval();
        assertEquals(List.of(), check());
        assertEquals(List.of(), tables.inodesAfter(new InodeId(0), 1));
    }

    private void removeVolume() {
        tables.removedVolumes().begin(tables.volumes().getFirst());
        finishRemoval();
    }

    private void finishRemoval() {
        assertTrue(IntStream.range(0, 9).anyMatch(_ -> VolumeRemovals.step(tables, VOLUME, 100)));
    }

    private void step(Random random) {
        List<InodeRow> rows = tables.inodesAfter(new InodeId(0), Integer.MAX_VALUE);
        InodeId any = rows.get(random.nextInt(rows.size())).id();
        InodeId other = rows.get(random.nextInt(rows.size())).id();
        Name name = Name.of("n" + random.nextInt(6));
        Name newName = Name.of("n" + random.nextInt(6));
        switch (random.nextInt(14)) {
            case 0, 1 -> make(any, name.toString(), FileType.REGULAR);
            case 2 -> make(any, name.toString(), FileType.DIRECTORY);
            case 3 -> apply(new LinkCommand(any, other, name));
            case 4 -> apply(new UnlinkCommand(any, name, random.nextBoolean()));
            case 5 -> apply(new RenameCommand(any, name, other, newName, random.nextInt(3)));
            case 6 -> apply(new PinCommand(any, random.nextInt(3) == 0));
            case 7, 8 -> {
                if (row(any).attributes().isRegular()) {
                    addChunk(any, random.nextInt(5));
                }
            }
            case 9 ->
                    apply(
                            new CloneCommand(
                                    any,
                                    other,
                                    random.nextInt(3),
                                    random.nextInt(3),
                                    1 + random.nextInt(2),
                                    random.nextInt(4) * (long) CHUNK_BYTES,
                                    0,
                                    false));
            case 11 -> copyOf(any, random.nextInt(5));
            case 12 -> open(any, random.nextInt(5));
            case 10 -> apply(truncate(any, random.nextInt(4 * CHUNK_BYTES)));
            default -> {
                var _ = Removals.step(tables, new InodeId(0), 1 + random.nextInt(4));
            }
        }
    }

    private static SetAttributesCommand truncate(InodeId inode, long size) {
        return new SetAttributesCommand(
                inode, null, null, null, size, null, null, null, false, false, true, true, 0);
    }
}
