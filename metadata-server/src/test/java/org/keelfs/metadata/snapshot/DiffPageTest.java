package org.keelfs.metadata.snapshot;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.Removals;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.SnapshotTables;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.ChangeProto.ChangedInode;
import org.keelfs.wire.proto.ChangeProto.DiffReply;
import org.keelfs.wire.proto.ChangeProto.DiffRequest;
import org.keelfs.wire.proto.ChangeProto.StoredPath;

/** Compares the diff with full copies of a volume, after random commands. */
final class DiffPageTest {
    private static final int VOLUME = 1;
    private static final int CHUNK_BYTES = 1 << 20;
    private static final int CHUNKS = 6;
    private static final VolumeRow ROW =
            new VolumeRow(VOLUME, "v", CHUNK_BYTES, 3, new byte[0], InodeId.ROOT);

    /** A file in a full copy. */
    private record CopiedFile(
            Set<String> paths, Set<String> names, List<Object> attributes, List<Object> contents) {}

    private record FoundChange(
            Set<String> before,
            Set<String> after,
            boolean attributes,
            boolean contents,
            boolean moved) {}

    @Test
    void agreesWithFullCopies() {
        for (int seed = 0; seed < 12; seed++) {
            new RandomVolume(seed, UnaryOperator.identity()).play();
        }
    }

    @Test
    void aDiffByInodesAloneIsCaught() {
        assertThrows(
                AssertionError.class,
                () -> {
                    for (int seed = 0; seed < 12; seed++) {
                        new RandomVolume(seed, DiffPageTest::withoutChunks).play();
                    }
                });
    }

    @Test
    void pagesSurviveTheDeletionOfASnapshotBetween() {
        var volume = new RandomVolume(0, UnaryOperator.identity());
        int first = volume.snapshot();
        int between = volume.snapshot();
        for (int i = 0; i < 2500; i++) {
            volume.run(CreateCommand.of(InodeId.ROOT, Name.of("f" + i), 0100644));
        }
        int last = volume.snapshot();
        var request = DiffRequest.newBuilder().setFrom(first).setTo(last);
        int count = 0;
        volume.beginDeletion(between);
        do {
            DiffReply page = DiffPage.read(volume.tables, ROW, request.build());
            assertTrue(page.getChangesCount() <= 1024);
            count += page.getChangesCount();
            request.setAfter(page.getNext());
            volume.tables.snapshots().deleteStep(VOLUME, between, 4000);
        } while (request.getAfter() != 0);
        assertEquals(2501, count);
        assertEquals(
                DiffReply.getDefaultInstance(),
                DiffPage.read(volume.tables, ROW, DiffRequest.newBuilder().setFrom(last).build()));
        volume.beginDeletion(last);
        assertEquals(
                Errno.ESTALE,
                assertThrows(
                                FsException.class,
                                () ->
                                        DiffPage.read(
                                                volume.tables, ROW, request.setAfter(7).build()))
                        .errno());
    }

    private static Tables withoutChunks(Tables tables) {
        Object snapshots =
                Proxy.newProxyInstance(
                        Tables.class.getClassLoader(),
                        new Class<?>[] {SnapshotTables.class},
                        (_, method, arguments) -> {
                            if (arguments[arguments.length - 1]
                                    instanceof SnapshotTables.SavedInodeVisitor visitor) {
                                arguments[arguments.length - 1] =
                                        (SnapshotTables.SavedInodeVisitor)
                                                (inode, _) -> visitor.visit(inode, false);
                            }
                            return method.invoke(tables.snapshots(), arguments);
                        });
        return (Tables)
                Proxy.newProxyInstance(
                        Tables.class.getClassLoader(),
                        new Class<?>[] {Tables.class},
                        (_, method, arguments) ->
                                method.getName().equals("snapshots")
                                        ? snapshots
                                        : method.invoke(tables, arguments));
    }

    private static final class RandomVolume {
        final Tables tables = StoredTables.inMemory();
        private final int seed;
        private final Random random;
        private final UnaryOperator<Tables> variant;
        private final TreeMap<Integer, Map<InodeId, CopiedFile>> copies = new TreeMap<>();
        private final List<InodeId> directories = new ArrayList<>(List.of(InodeId.ROOT));
        private final List<InodeId> files = new ArrayList<>();
        private long now;

        RandomVolume(int seed, UnaryOperator<Tables> variant) {
            this.seed = seed;
            this.random = new Random(seed);
            this.variant = variant;
            tables.putVolume(ROW);
            RootDirectory.create(tables, VOLUME, 0, 0, 0777, 1);
        }

        CommandOutcome run(NamespaceCommand<?> command) {
            return command.run(tables, new Origin(new SessionId(1), VOLUME, Caller.ROOT, ++now));
        }

        int snapshot() {
            int number = tables.snapshots().drawNumbers(VOLUME, 1);
            tables.snapshots()
                    .add(
                            new SnapshotRow(
                                    VOLUME, number, "s" + number, 1, false, false, new byte[0]));
            copies.put(number, copy());
            return number;
        }

        void beginDeletion(int number) {
            tables.snapshots().of(VOLUME).stream()
                    .filter(row -> row.number() == number)
                    .forEach(row -> tables.snapshots().beginDeletion(row, 1));
            copies.remove(number);
        }

        void play() {
            for (int step = 1; step <= 400; step++) {
                int kind = random.nextInt(40);
                if (kind < 2) {
                    snapshot();
                } else if (kind == 2 && copies.size() > 3) {
                    beginDeletion(any(List.copyOf(copies.keySet())));
                } else if (kind == 3) {
                    tables.snapshots().of(VOLUME).stream()
                            .filter(SnapshotRow::deleting)
                            .forEach(row -> tables.snapshots().deleteStep(VOLUME, row.number(), 5));
                } else if (kind == 4) {
                    Removals.step(tables, new InodeId(0), 2);
                } else if (kind < 22 || files.isEmpty()) {
                    changeName();
                } else {
                    changeFile(any(files));
                }
                if (step % 100 == 0) {
                    compareAll();
                }
            }
        }

        private <T> T any(List<T> all) {
            return all.get(random.nextInt(all.size()));
        }

        private Name name() {
            return Name.of("n" + random.nextInt(4));
        }

        private void changeName() {
            directories.removeIf(each -> tables.inode(each) == null);
            files.removeIf(each -> tables.inode(each) == null);
            InodeId parent = any(directories);
            CommandOutcome outcome =
                    run(
                            switch (random.nextInt(8)) {
                                case 0 -> CreateCommand.of(parent, name(), 040755);
                                case 1, 2 -> CreateCommand.of(parent, name(), 0100644);
                                case 3 ->
                                        new LinkCommand(
                                                files.isEmpty() ? parent : any(files),
                                                parent,
                                                name());
                                case 4, 5 ->
                                        new UnlinkCommand(parent, name(), random.nextBoolean());
                                default ->
                                        new RenameCommand(
                                                parent,
                                                name(),
                                                any(directories),
                                                name(),
                                                random.nextBoolean() ? 0 : RenameCommand.EXCHANGE);
                            });
            if (outcome.inode() instanceof Attributes made) {
                (made.isDirectory() ? directories : files).add(made.inode());
            }
        }

        private void changeFile(InodeId file) {
            switch (random.nextInt(7)) {
                case 0 -> run(new WriteBackCommand(file, 0, 0, now, 0, false, 0));
                case 1 ->
                        run(
                                new SetAttributesCommand(
                                        file,
                                        0600 + random.nextInt(2),
                                        null,
                                        null,
                                        null,
                                        null,
                                        null,
                                        null,
                                        false,
                                        false,
                                        false,
                                        false,
                                        0));
                case 2 ->
                        run(
                                new SetXattrCommand(
                                        file,
                                        Name.of("user.a"),
                                        new byte[] {(byte) random.nextInt(2)},
                                        0,
                                        false));
                case 3 -> {
                    run(SetAttributesCommand.truncate(file, 0));
                    run(SetAttributesCommand.truncate(file, (long) CHUNKS * CHUNK_BYTES));
                }
                case 4 -> run(new PinCommand(file, random.nextBoolean()));
                default -> {
                    for (int i = random.nextInt(CHUNKS);
                            i < CHUNKS && tables.inode(file) != null;
                            i++) {
                        write(file, i);
                    }
                }
            }
        }

        /** Bytes change before the inode does. */
        private void write(InodeId file, int index) {

            var id = new ChunkId(tables.draw(Counter.CHUNK));
            tables.putChunk(
                    ChunkRow.created(
                            id,
                            file,
                            index,
                            1,
                            new byte[0],
                            new ReplicaSet(List.of(new NodeId(1))),
                            1));
            tables.putChunkAt(file, index, id);
            tables.addTo(Counter.LIVE_CHUNKS, 1);
        }

        private Map<InodeId, CopiedFile> copy() {
            var all = new TreeMap<InodeId, CopiedFile>();
            copy(InodeId.ROOT, "", "", all);
            return all;
        }

        private void copy(InodeId inode, String path, String name, Map<InodeId, CopiedFile> all) {
            Attributes a = Objects.requireNonNull(tables.inode(inode)).attributes();
            List<String> xattrs =
                    tables.xattrs(inode).stream()
                            .map(each -> each.name() + Arrays.toString(each.value()))
                            .toList();
            List<String> chunks =
                    tables.chunksFrom(inode, 0, CHUNKS).stream()
                            .map(each -> each.index() + "=" + each.chunk())
                            .toList();
            CopiedFile file =
                    all.computeIfAbsent(
                            inode,
                            _ ->
                                    new CopiedFile(
                                            new TreeSet<>(),
                                            new TreeSet<>(),
                                            List.of(a.mode(), a.mtimeNs(), xattrs),
                                            List.of(a.size(), chunks)));
            file.paths().add(path);
            file.names().add(name);
            tables.entriesAfter(inode, 0, Integer.MAX_VALUE)
                    .forEach(
                            entry ->
                                    copy(
                                            entry.inode(),
                                            path + "/" + entry.name(),
                                            inode + "/" + entry.name(),
                                            all));
        }

        private void compareAll() {
            copies.forEach(
                    (from, older) -> {
                        compare(from, older, 0, copy());
                        copies.tailMap(from, false)
                                .forEach((to, newer) -> compare(from, older, to, newer));
                    });
        }

        private void compare(
                int from, Map<InodeId, CopiedFile> older, int to, Map<InodeId, CopiedFile> newer) {
            var wanted = new TreeMap<InodeId, FoundChange>();
            newer.forEach(
                    (inode, file) ->
                            wanted.put(
                                    inode,
                                    new FoundChange(Set.of(), file.paths(), true, true, false)));
            older.forEach(
                    (inode, then) -> {
                        CopiedFile file = newer.get(inode);
                        wanted.put(
                                inode,
                                file == null
                                        ? new FoundChange(then.paths(), Set.of(), true, true, false)
                                        : new FoundChange(
                                                then.paths(),
                                                file.paths(),
                                                !then.attributes().equals(file.attributes()),
                                                !then.contents().equals(file.contents()),
                                                !then.names().equals(file.names())));
                    });
            wanted.values()
                    .removeIf(
                            change ->
                                    !change.attributes() && !change.contents() && !change.moved());
            var found = new TreeMap<InodeId, FoundChange>();
            for (ChangedInode change :
                    DiffPage.read(
                                    variant.apply(tables),
                                    ROW,
                                    DiffRequest.newBuilder().setFrom(from).setTo(to).build())
                            .getChangesList()) {
                var inode = new InodeId(change.getInode());
                // An unfinished truncation counts as a change of the contents, also if it has cut
                // only holes.
                boolean contents =
                        change.getContents()
                                && (tables.removal(inode.inSnapshot(to)) == null
                                        || !(wanted.get(inode) instanceof FoundChange known)
                                        || known.contents());
                found.put(
                        inode,
                        new FoundChange(
                                texts(change.getBeforeList()),
                                texts(change.getAfterList()),
                                change.getAttributes(),
                                contents,
                                change.getMoved()));
            }
            assertEquals(wanted, found, "seed %d, from %d to %d".formatted(seed, from, to));
        }

        private static Set<String> texts(List<StoredPath> paths) {
            return paths.stream()
                    .map(
                            path ->
                                    path.getStepsList().stream()
                                            .map(step -> "/" + step.getName().toStringUtf8())
                                            .collect(Collectors.joining()))
                    .collect(Collectors.toSet());
        }
    }
}
