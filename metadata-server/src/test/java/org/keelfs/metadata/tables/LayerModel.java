package org.keelfs.metadata.tables;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.keelfs.metadata.namespace.VolumeRemovals;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Removals;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;

/**
 * Two volumes in the real tables, and a full copy for each of their snapshots. A broken promise is
 * an {@link AssertionError} that begins with its name.
 */
final class LayerModel {
    private static final int LIVING_MAX = 4;

    /** Keys that one command changes, at most: a write of all positions of a file. */
    private static final int COMMAND_KEYS_MAX = 12 * RandomChanges.POSITIONS;

    /**
     * Keys that a step changes for each row: two of each layer, or a chunk, its pack and its
     * fragments.
     */
    private static final int ROW_KEYS_MAX = 16;

    private final MemoryKeys keys = new MemoryKeys();
    private final Tables tables = new StoredTables(keys);
    private final Map<SnapshotRow, TreeCopy> copies = new LinkedHashMap<>();
    private final List<RandomChanges> volumes;
    private final Random random;
    private final LayerMutant mutant;
    private boolean wraps;

    LayerModel(long seed, LayerMutant mutant) {
        this.random = new Random(seed);
        this.mutant = mutant;
        this.volumes =
                List.of(new RandomChanges(tables, 1, random), new RandomChanges(tables, 2, random));
    }

    private static void require(boolean holds, String promise, Supplier<String> detail) {
        if (!holds) {
            throw new AssertionError(promise + ": " + detail.get());
        }
    }

    /** From now on, each number is drawn close to the slot of the previous one, but wrapped. */
    void wrapNumbers() {
        tables.putCounter(Counter.FORMAT, MetadataFormat.NEWEST);
        wraps = true;
    }

    RandomChanges firstVolume() {
        return volumes.getFirst();
    }

    /** Random steps. Near their end the second volume is removed with its snapshots. */
    void play(int steps) {
        for (int left = steps; left > 0; left--) {
            RandomChanges volume = volumes.get(random.nextInt(4) / 3);
            if (left == steps / 5) {
                beginRemoval(volumes.getLast());
            } else if (left < steps / 5 && !volume.equals(firstVolume())) {
                boolean _ = removalStep(volume);
            } else {
                step(volume);
            }
            checkReferences();
        }
    }

    private void step(RandomChanges volume) {
        List<SnapshotRow> living = living(volume);
        int choice = random.nextInt(100);
        if (choice < 6 && living.size() < LIVING_MAX) {
            var _ = snapshot(volume);
        } else if (choice < 8 && !living.isEmpty()) {
            beginDeletion(living.get(random.nextInt(living.size())));
        } else if (choice < 20) {
            boolean _ = deletionStep(1 + random.nextInt(16));
        } else if (choice < 23) {
            command(changed -> Removals.step(changed, new InodeId(0), 1 + random.nextInt(3)));
        } else if (choice < 29 && !living.isEmpty()) {
            checkView(living.get(random.nextInt(living.size())));
        } else {
            command(volume::next);
        }
    }

    private List<SnapshotRow> living(RandomChanges volume) {
        return copies.keySet().stream().filter(row -> row.volume() == volume.volume).toList();
    }

    /** Applies one record. */
    void command(Consumer<Tables> command) {
        command(COMMAND_KEYS_MAX, command);
    }

    private void command(int keysMax, Consumer<Tables> command) {
        var changes = new Overlay(mutant.forCommand(keys));
        boolean _ =
                StoredTables.applyRecord(
                        changes,
                        changed -> {
                            command.accept(changed);
                            return true;
                        });
        mutant.afterCommand(keys, changes);
        commit(changes, keysMax);
    }

    private void commit(Overlay changes, int keysMax) {
        int count =
                Stream.of(Family.values())
                        .mapToInt(family -> changes.changedKeys(family).size())
                        .sum();
        require(count <= keysMax, "bound", () -> "one record changes " + count + " keys");
        changes.forEach(keys::change);
    }

    SnapshotRow snapshot(RandomChanges volume) {
        int count = wraps ? InodeId.SLOT_MAX - random.nextInt(4) : 1 + random.nextInt(200);
        int number = tables.snapshots().drawNumbers(volume.volume, count);
        var row =
                new SnapshotRow(volume.volume, number, "s" + number, 1, false, false, new byte[0]);
        copies.put(row, new TreeCopy(tables, volume.root, Integer.MAX_VALUE));
        command(changed -> changed.snapshots().add(row));
        return row;
    }

    void beginDeletion(SnapshotRow row) {
        List<String> findings =
                mutant == LayerMutant.NONE ? tables.snapshots().check(() -> {}) : List.of();
        require(findings.isEmpty(), "fsck", findings::toString);
        checkView(row);
        copies.remove(row);
        command(changed -> changed.snapshots().beginDeletion(row, 1));
        require(
                tables.inode(volumes.get(row.volume() - 1).root.inSnapshot(row.number())) == null,
                "view",
                () -> row + " is deleted, and has files");
    }

    /** Continues any of the deletions. Returns whether there was one. */
    boolean deletionStep(int rows) {
        List<SnapshotRow> going =
                tables.snapshots().all().stream().filter(SnapshotRow::deleting).toList();
        if (going.isEmpty()) {
            return false;
        }
        SnapshotRow row = going.get(random.nextInt(going.size()));
        var changes = new Overlay(mutant.forDeletion(keys, row));
        boolean _ =
                new StoredTables(changes).snapshots().deleteStep(row.volume(), row.number(), rows);
        mutant.afterDeletion(keys, changes);
        commit(changes, ROW_KEYS_MAX * rows);
        return true;
    }

    private void beginRemoval(RandomChanges volume) {
        living(volume).forEach(this::checkView);
        living(volume).forEach(copies::remove);
        command(Integer.MAX_VALUE, volume::beginRemoval);
    }

    /** Returns whether the volume is still there. */
    private boolean removalStep(RandomChanges volume) {
        int rows = 1 + random.nextInt(16);
        command(ROW_KEYS_MAX * rows, changed -> VolumeRemovals.step(changed, volume.volume, rows));
        return tables.volume(volume.volume) != null;
    }

    /** Deletes all snapshots, and then all files. Nothing is left of either. */
    void finish() {
        while (tables.removedVolumes().get(volumes.getLast().volume) != null
                && removalStep(volumes.getLast())) {
            checkReferences();
        }
        List<SnapshotRow> living = new ArrayList<>(copies.keySet());
        Collections.shuffle(living, random);
        for (SnapshotRow row : living) {
            beginDeletion(row);
            while (deletionStep(64)) {
                checkReferences();
            }
        }
        while (deletionStep(64)) {
            checkReferences();
        }
        requireEmpty(Family.PAST, Family.LAYER);
        require(tables.counter(Counter.SNAPSHOTS) == 0, "leak", () -> "snapshots are counted");
        beginRemoval(firstVolume());
        while (removalStep(firstVolume())) {
            checkReferences();
        }
        command(
                Integer.MAX_VALUE,
                changed -> Removals.step(changed, new InodeId(0), Integer.MAX_VALUE));
        requireEmpty(
                Family.MAP, Family.CHUNK, Family.REMOVAL, Family.XATTR, Family.PAST, Family.LAYER);
        require(tables.packs().packsAfter(0, 1).isEmpty(), "leak", () -> "a pack is left");
    }

    private void requireEmpty(Family... families) {
        for (Family family : families) {
            require(keys.rows(family).isEmpty(), "leak", () -> "rows of " + family + " are left");
        }
    }

    /** The snapshot shows its copy and no other inode. No writer gets one of its chunks. */
    void checkView(SnapshotRow row) {
        RandomChanges volume = volumes.get(row.volume() - 1);
        var reader = new StoredTables(mutant.forReader(keys));
        TreeCopy then = copies.get(row);
        var now =
                new TreeCopy(
                        reader,
                        volume.root.inSnapshot(row.number()),
                        random.nextBoolean()
                                ? Integer.MAX_VALUE
                                : 1 + random.nextInt(1 + then.inodes.size()));
        for (InodeId id : volume.made) {
            require(
                    Objects.equals(then.inodes.get(id), now.inodes.get(id)),
                    "view",
                    () ->
                            "%s in %s was %s and is %s"
                                    .formatted(
                                            id,
                                            row.name(),
                                            then.inodes.get(id),
                                            now.inodes.get(id)));
            require(
                    then.inodes.containsKey(id)
                            == (reader.inode(id.inSnapshot(row.number())) != null),
                    "view",
                    () -> id + " exists by its number in " + row.name());
            for (ChunkMapEntry position : tables.chunksFrom(id, 0, RandomChanges.POSITIONS)) {
                boolean isWritable =
                        tables.chunk(position.chunk()) instanceof ChunkRow chunk
                                && !chunk.isFrozen()
                                && !tables.snapshots().shares(id, position.index());
                require(
                        !isWritable || !then.chunks.contains(position.chunk()),
                        "view",
                        () -> position + " of " + row.name() + " may be written");
            }
        }
    }

    /**
     * The references of a chunk are its live positions, its saved ones, and its unfinished copies.
     */
    private void checkReferences() {
        var held = new TreeMap<ChunkId, Integer>();
        var counted = new TreeMap<ChunkId, Integer>();
        keys.rows(Family.MAP)
                .values()
                .forEach(
                        value ->
                                held.merge(
                                        RowMessages.mapEntry(0, value).chunk(), 1, Integer::sum));
        for (SnapshotRow row : tables.snapshots().all()) {
            tables.snapshots()
                    .forEachSavedChunk(
                            row, (_, entry) -> held.merge(entry.chunk(), 1, Integer::sum));
        }
        for (ChunkRow chunk : tables.chunksAfter(0, Integer.MAX_VALUE)) {
            counted.put(chunk.id(), chunk.references());
            if (chunk.origin() != null) {
                held.merge(chunk.origin(), 1, Integer::sum);
            }
        }
        tables.packs()
                .packedAfter(0, Integer.MAX_VALUE)
                .forEach(packed -> counted.put(packed.id(), packed.references()));
        require(held.equals(counted), "references", () -> "held " + held + ", counted " + counted);
        require(
                keys.rows(Family.PAST).size() == keys.rows(Family.LAYER).size(),
                "leak",
                () -> "the index of the layers differs");
    }
}
