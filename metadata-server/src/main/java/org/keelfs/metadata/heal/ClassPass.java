package org.keelfs.metadata.heal;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CancellationException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Pages;
import org.keelfs.metadata.namespace.ChunkWalk;
import org.keelfs.metadata.placement.Crossings;
import org.keelfs.metadata.placement.FragmentChooser;
import org.keelfs.metadata.placement.IdSet;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.DiskClass;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeClasses;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.VolumesProto.ClassProgress;

/**
 * One search for the chunks and the erasure-coded chunks (packs) that are not on their disk class,
 * or that rebalancing may take to another one, in one state of the tables. The search is needed
 * because a chunk's row does not name its volume. Used by one thread at a time.
 */
final class ClassPass {
    /**
     * Chunks that are listed, which is some megabytes and minutes of moves. The next pass finds the
     * others.
     */
    private static final int LISTED_MAX = 1 << 17;

    /** Packs that are listed. A round of healing keeps a wish for each. */
    private static final int PACKS_MAX = HealingRound.WISHES_MAX;

    private static final int PAGE = 1_024;

    /**
     * A chunk that has to move.
     *
     * @param bytes estimated size of one replica
     */
    record Misplaced(ChunkId chunk, VolumeRow volume, DiskClass wanted, long bytes) {}

    /**
     * What a pass goes by, besides the tables.
     *
     * @param volumes the volumes to search, by id
     * @param failed chunks whose last move has failed
     */
    record Input(
            Map<Integer, VolumeRow> volumes,
            MoveChooser chunks,
            Set<NodeId> maintained,
            Set<ChunkId> failed) {}

    private record Wish(ReplicaSet replicas, VolumeClasses classes, DiskClass wanted) {}

    /** The chunks that can move. */
    final Deque<Misplaced> listed = new ArrayDeque<>();

    /** The packs that can move. */
    final Set<Long> packs = new LinkedHashSet<>();

    final Crossings crossings = new Crossings();

    private final Map<Integer, ClassProgress.Builder> byVolume = new HashMap<>();
    private final Map<DiskClass, ClassProgress.Builder> byClass = new EnumMap<>(DiskClass.class);

    /** Searches the volumes. An interrupt aborts the search. */
    static ClassPass ofChunks(Tables tables, Input input) {
        var pass = new ClassPass();
        pass.new Search(tables, input).run();
        return pass;
    }

    /** The state that is needed only during the walk. */
    private final class Search {
        private final Tables tables;
        private final Input input;
        private final IdSet liveFamilies = new IdSet();
        private final IdSet counted = new IdSet();
        private final Map<Wish, Boolean> possible = new HashMap<>();

        Search(Tables tables, Input input) {
            this.tables = tables;
            this.input = input;
        }

        /** The live files come first, because they decide whether a family is only in snapshots. */
        void run() {
            ChunkWalk.forEachLive(
                    tables,
                    input.volumes::containsKey,
                    ClassPass::endIfInterrupted,
                    (volume, at, chunk) -> visit(volume, at, chunk, null));
            for (SnapshotRow layer : tables.snapshots().all()) {
                if (input.volumes.containsKey(layer.volume())) {
                    ChunkWalk.forEachSaved(
                            tables,
                            layer,
                            ClassPass::endIfInterrupted,
                            (volume, at, chunk) -> visit(volume, at, chunk, layer));
                }
            }
        }

        private void visit(
                int volumeId, ChunkPosition at, ChunkId chunk, @Nullable SnapshotRow layer) {
            if (!(tables.chunk(chunk) instanceof ChunkRow row)) {
                return;
            }
            VolumeRow volume = Objects.requireNonNull(input.volumes.get(volumeId));
            if (layer == null && volume.classes().snapshots() != DiskClass.NONE) {
                boolean _ = liveFamilies.add(row.keyId());
            }
            DiskClass wanted =
                    volume.classes().wanted(layer != null && !liveFamilies.contains(row.keyId()));
            MoveChooser chooser = input.chunks.forVolume(volume.classes());
            if (wanted == volume.classes().main()
                    && chooser.urgency(row.replicas()) == MoveChooser.FILL) {
                crossings.add(row, volume.classes());
            }
            int replicas = chooser.misplaced(row.replicas(), wanted);
            if (replicas == 0 || !counted.add(chunk.value())) {
                return;
            }
            boolean canMove =
                    possible.computeIfAbsent(
                            new Wish(row.replicas(), volume.classes(), wanted),
                            _ ->
                                    chooser.toClass(row.replicas(), wanted, 0, input.maintained)
                                            != null);
            long bytes =
                    Math.clamp(
                            fileBytes(at.inode(), layer) - at.index() * volume.chunkBytes(),
                            SectorRun.SECTOR_BYTES,
                            volume.chunkBytes());
            var found = new Misplaced(chunk, volume, wanted, bytes);
            count(found, 1, replicas, canMove && !input.failed.contains(chunk) ? 0 : 1);
            if (canMove && listed.size() < LISTED_MAX) {
                listed.add(found);
            }
        }

        /** The rows do not record the size of a chunk, so it is estimated from that of its file. */
        private long fileBytes(InodeId file, @Nullable SnapshotRow layer) {
            long saved = layer == null ? 0 : tables.snapshots().spaceOf(file, layer.number());
            return saved == 0 && tables.inode(file) instanceof InodeRow row
                    ? row.attributes().size()
                    : saved;
        }
    }

    /** Searches all packs, too. */
    ClassPass withPacks(Tables tables, FragmentChooser chooser) {
        for (List<PackRow> rows : Pages.of(0L, PAGE, tables.packs()::packsAfter, PackRow::id)) {
            endIfInterrupted();
            for (PackRow pack : rows) {
                int fragments = chooser.misplaced(pack);
                if (fragments > 0) {
                    boolean canMove =
                            chooser.choose(pack) instanceof FragmentChooser.FragmentMove move
                                    && move.target() != null;
                    long bytes =
                            pack.form().storedSectors()
                                    * SectorRun.SECTOR_BYTES
                                    / pack.fragments().size();
                    add(byClass, pack.diskClass(), 1, fragments * bytes, canMove ? 0 : 1);
                    if (canMove && packs.size() < PACKS_MAX) {
                        packs.add(pack.id());
                    }
                } else if (pack.diskClass() == DiskClass.NONE
                        && packs.size() < PACKS_MAX / 2 // The rest is for misplaced ones.
                        && chooser.choose(pack) instanceof FragmentChooser.FragmentMove move
                        && move.urgency() == MoveChooser.FILL) {
                    packs.add(pack.id());
                }
            }
        }
        return this;
    }

    private static void endIfInterrupted() {
        if (Thread.currentThread().isInterrupted()) {
            throw new CancellationException();
        }
    }

    /** Adds to the sums of a chunk's volume and class. */
    void count(Misplaced chunk, int chunks, int replicas, int stuck) {
        add(byVolume, chunk.volume.id(), chunks, replicas * chunk.bytes, stuck);
        add(byClass, chunk.wanted, chunks, replicas * chunk.bytes, stuck);
    }

    private static <K> void add(
            Map<K, ClassProgress.Builder> sums, K key, int chunks, long bytes, int stuck) {
        ClassProgress.Builder sum = sums.computeIfAbsent(key, _ -> ClassProgress.newBuilder());
        sum.setChunks(Math.max(0, sum.getChunks() + chunks))
                .setBytes(Math.max(0, sum.getBytes() + bytes))
                .setStuckChunks(Math.min(sum.getChunks(), sum.getStuckChunks() + stuck));
    }

    ClassProgress ofVolume(int volume) {
        return byVolume.getOrDefault(volume, ClassProgress.newBuilder()).setCounted(true).build();
    }

    /** What belongs on a class, and is elsewhere. */
    ClassProgress ofClass(DiskClass diskClass) {
        return byClass.getOrDefault(diskClass, ClassProgress.newBuilder()).setCounted(true).build();
    }
}
