package org.keelfs.namespace;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.metadata.namespace.Copies;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Caller;
import org.keelfs.model.ChunkId;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Random truncations, extensions, clones and deletions of files with many chunks, with steps of
 * their removals in between and crashes that take the end of the log, against a map from positions
 * to chunks: a file never shows an old chunk, never loses a new one, and each chunk ends as
 * garbage.
 */
class RemovalModelTest {
    private static final int STEPS = 3000;
    private static final int POSITIONS = 30;
    private static final int FILES = 4;
    private static final int CHUNK_BYTES = 1 << 20;
    private static final int VOLUME = 1;
    private static final InodeId START = new InodeId(0);
    private static final Origin ORIGIN = new Origin(new SessionId(1), VOLUME, Caller.ROOT, 5);

    /** The expected contents: file name, chunk index, chunk. Read only. */
    private record Model(Map<String, TreeMap<Long, ChunkId>> files) {
        Model with(String name, Consumer<TreeMap<Long, ChunkId>> change) {
            Map<String, TreeMap<Long, ChunkId>> all = new HashMap<>(files);
            var file = new TreeMap<>(all.getOrDefault(name, new TreeMap<>()));
            change.accept(file);
            all.put(name, file);
            return new Model(all);
        }
    }

    /** A record of the log, and the model behind it. */
    private record Logged(Consumer<Tables> change, Model after) {}

    private final List<Logged> log = new ArrayList<>();
    private Tables tables = StoredTables.inMemory();
    private Model model = new Model(Map.of());
    private Random random;
    private int synced;
    private InodeId after = START;
    private int removalsSeen;

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
    @Tag("extended")
    void positionsHoldWhatTheModelSays(long seed) {
        random = new Random(seed);
        run(
                t -> {
                    t.putVolume(new VolumeRow(VOLUME, "v", CHUNK_BYTES, 3, new byte[0], START));
                    assertTrue(RootDirectory.create(t, VOLUME, 0, 0, 0777, 1).isDirectory());
                },
                model);
        synced = log.size();
        for (int i = 0; i < STEPS; i++) {
            randomStep();
            checkPositions("seed " + seed + " step " + i);
            removalsSeen += tables.removalsAfter(START, 1).size();
        }
        assertTrue(removalsSeen > STEPS / 4, "removals were under way at " + removalsSeen);
        while (!tables.removalsAfter(START, 1).isEmpty()) {
            step(100);
        }
        checkPositions("seed " + seed + " at the end");
        checkChunks();
    }

    private void run(Consumer<Tables> change, Model next) {
        change.accept(tables);
        model = next;
        log.add(new Logged(change, next));
    }

    private void done(NamespaceCommand<?> command, Model next) {
        run(t -> assertNull(command.run(t, ORIGIN).errno(), command::toString), next);
    }

    private void randomStep() {
        String name = "f" + random.nextInt(FILES);
        EntryRow entry = tables.entry(InodeId.ROOT, Name.of(name));
        int choice = random.nextInt(32);
        if (choice < 12) {
            step(1 + random.nextInt(6));
        } else if (choice == 12) {
            synced = log.size();
        } else if (choice == 13) {
            crash();
        } else if (entry == null) {
            done(
                    NamespaceFixture.create(InodeId.ROOT, name, FileType.REGULAR, 0644),
                    model.with(name, TreeMap::clear));
        } else {
            change(choice, name, entry.inode());
        }
    }

    private void change(int choice, String name, InodeId file) {
        long from = random.nextInt(POSITIONS);
        if (choice < 22) {
            fill(name, file, from, Math.min(POSITIONS, from + 1 + random.nextInt(12)));
        } else if (choice < 26) {
            done(
                    NamespaceFixture.truncate(file, from * CHUNK_BYTES),
                    model.with(name, positions -> positions.tailMap(from).clear()));
        } else if (choice < 28) {
            cloneChunks(name, file, from);
        } else if (choice == 28) {
            done(NamespaceFixture.unlink(InodeId.ROOT, name), model.with(name, TreeMap::clear));
        } else {
            copyFrozen(name, file);
        }
    }

    private void step(int rows) {
        InodeId from = after;
        run(t -> after = Removals.step(t, from, rows), model);
        after = tables.removalsAfter(after, 1).isEmpty() ? START : after;
    }

    /** The process ends, and the disk has any part of what was not synced. */
    private void crash() {
        int kept = synced + random.nextInt(log.size() - synced + 1);
        log.subList(kept, log.size()).clear();
        tables = StoredTables.inMemory();
        log.forEach(logged -> logged.change().accept(tables));
        model = log.getLast().after();
        after = START;
    }

    /** As a layout for writing does where there is no chunk. */
    private void fill(String name, InodeId file, long from, long end) {
        long known = tables.counter(Counter.CHUNK);
        var size = new WriteBackCommand(file, end * CHUNK_BYTES, 0, 0, 0, false, 0);
        run(
                t -> {
                    for (long i = from; i < end; i++) {
                        if (t.chunkAt(file, i) == null) {
                            Chunks.add(t, newChunk(t, file, i));
                        }
                    }
                    assertNull(size.run(t, ORIGIN).errno());
                },
                model);
        Model filled =
                model.with(
                        name,
                        positions -> {
                            for (long i = from; i < end; i++) {
                                ChunkId chunk = tables.chunkAt(file, i);
                                if (positions.putIfAbsent(i, chunk) == null) {
                                    assertTrue(chunk.value() > known, "an old chunk at " + i);
                                }
                            }
                        });
        model = filled;
        log.set(log.size() - 1, new Logged(log.getLast().change(), filled));
    }

    private static ChunkRow newChunk(Tables t, InodeId file, long index) {
        ChunkId id = new ChunkId(t.draw(Counter.CHUNK));
        var set = new ReplicaSet(List.of(new NodeId(1)));
        return ChunkRow.created(id, file, index, 1, new byte[0], set, 0);
    }

    /** Part of one file in the position of part of another, or of itself. */
    private void cloneChunks(String name, InodeId file, long to) {
        String source = "f" + random.nextInt(FILES);
        EntryRow entry = tables.entry(InodeId.ROOT, Name.of(source));
        InodeRow row = entry == null ? null : tables.inode(entry.inode());
        long size = row == null ? 0 : row.attributes().size() / CHUNK_BYTES;
        long from = random.nextInt(POSITIONS);
        int count = (int) Math.min(1 + random.nextInt(8), Math.min(size - from, POSITIONS - to));
        if (count <= 0 || (source.equals(name) && Math.abs(from - to) < count)) {
            return;
        }
        TreeMap<Long, ChunkId> sources = model.files().get(source);
        for (long i = from; i < from + count; i++) {
            ChunkId chunk = sources.get(i);
            if (chunk != null && tables.chunk(chunk).origin() != null) {
                return;
            }
        }
        done(
                new CloneCommand(
                        entry.inode(), file, from, to, count, (to + count) * CHUNK_BYTES, 0, false),
                model.with(
                        name,
                        positions -> {
                            for (int i = 0; i < count; i++) {
                                ChunkId chunk = sources.get(from + i);
                                if (chunk == null) {
                                    positions.remove(to + i);
                                } else {
                                    positions.put(to + i, chunk);
                                }
                            }
                        }));
    }

    /** Who writes a frozen chunk gets a copy, which later is OPEN. */
    private void copyFrozen(String name, InodeId file) {
        for (Map.Entry<Long, ChunkId> position : model.files().get(name).entrySet()) {
            ChunkRow row = tables.chunk(position.getValue());
            if (row.origin() != null) {
                run(t -> Copies.opened(t, t.chunk(row.id())), model);
                return;
            }
            if (row.isFrozen()) {
                ChunkId copy = new ChunkId(tables.counter(Counter.CHUNK) + 1);
                run(
                        t -> {
                            assertEquals(copy.value(), t.draw(Counter.CHUNK));
                            ChunkRow frozen = t.chunk(row.id());
                            Copies.put(t, frozen.copy(copy, file, position.getKey(), 2, 3, 0));
                        },
                        model.with(name, positions -> positions.put(position.getKey(), copy)));
                return;
            }
        }
    }

    private void checkPositions(String when) {
        model.files()
                .forEach(
                        (name, positions) -> {
                            EntryRow entry = tables.entry(InodeId.ROOT, Name.of(name));
                            for (long i = 0; entry != null && i < POSITIONS; i++) {
                                assertEquals(
                                        positions.get(i),
                                        tables.chunkAt(entry.inode(), i),
                                        when + ": " + name + " at " + i);
                            }
                        });
    }

    /** Every chunk that was made is in a file, begins a copy in one, or is garbage. */
    private void checkChunks() {
        var held = new TreeSet<ChunkId>();
        int stored = 0;
        for (TreeMap<Long, ChunkId> positions : model.files().values()) {
            held.addAll(positions.values());
        }
        for (ChunkId chunk : List.copyOf(held)) {
            ChunkId origin = tables.chunk(chunk).origin();
            if (origin != null) {
                held.add(origin);
            }
        }
        for (long inode = 1; inode <= tables.counter(Counter.INODE); inode++) {
            stored += tables.chunkMapFrom(new InodeId(inode), 0, POSITIONS).size();
        }
        assertEquals(model.files().values().stream().mapToInt(TreeMap::size).sum(), stored);
        assertEquals(held.size(), tables.counter(Counter.LIVE_CHUNKS));
        for (long id = 1; id <= tables.counter(Counter.CHUNK); id++) {
            ChunkId chunk = new ChunkId(id);
            assertEquals(held.contains(chunk), tables.chunk(chunk) != null, chunk::toString);
            assertEquals(held.contains(chunk), tables.garbage(chunk) == null, chunk::toString);
        }
    }
}
