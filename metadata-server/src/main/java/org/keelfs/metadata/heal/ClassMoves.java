package org.keelfs.metadata.heal;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.Crossings;
import org.keelfs.metadata.placement.FragmentChooser;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.model.ChunkId;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeClasses;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.VolumesProto.ClassProgress;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Searches again and again for data that is not on its disk class, and supplies it to the {@link
 * Healer}. One mechanism thus serves a new class of a volume or a node, an overflow, healing on
 * another class, and chunks that only snapshots still use. The same search finds the {@link
 * Crossings}. Nothing is stored, so a new leader starts over. Confined to the service's executor.
 */
public final class ClassMoves {
    private static final Logger LOG = LoggerFactory.getLogger(ClassMoves.class);

    private static final long LOOK_NS = TimeUnit.SECONDS.toNanos(1);

    /** While data moves, the passes take a fifth of one thread at most. */
    private static final int BUSY_FACTOR = 5;

    /** Otherwise they take a fiftieth. */
    private static final int IDLE_FACTOR = 50;

    private static final long IDLE_NS = TimeUnit.SECONDS.toNanos(5);

    /**
     * The classes of the volumes that have one, and of the nodes. A pass is valid for these only.
     */
    private record Settings(Map<Integer, VolumeClasses> volumes, Map<NodeId, DiskClass> nodes) {}

    private final ServiceContext context;
    private final NodeTable nodes;
    private final PackHealer packs;
    private final Predicate<ChunkId> isMoving;
    private final Runnable onCrossings;

    /** The chunks that the healer has taken. */
    private final Map<ChunkId, ClassPass.Misplaced> taken = new HashMap<>();

    private final Set<ChunkId> failed = new HashSet<>();
    private ClassPass pass = new ClassPass();
    private @Nullable Settings searched;
    private long lookNs;
    private long dueNs;
    private boolean isWalking;

    /**
     * @param isMoving whether the move of a chunk runs, or waits for its turn
     * @param onCrossings called when a pass has found chunks to rebalance
     */
    ClassMoves(
            ServiceContext context,
            NodeTable nodes,
            PackHealer packs,
            Predicate<ChunkId> isMoving,
            Runnable onCrossings) {
        this.context = context;
        this.nodes = nodes;
        this.packs = packs;
        this.isMoving = isMoving;
        this.onCrossings = onCrossings;
        this.lookNs = context.clock().nanoTime();
        this.dueNs = lookNs;
    }

    /** Whether a volume or a pack has ever had a class. */
    public boolean areUsed() {
        return context.log().read(tables -> tables.counter(Counter.DISK_CLASSES) != 0);
    }

    /** Begins the next pass if that is due. Called ten times a second. */
    public void tick(Executor readers) {
        long beganNs = context.clock().nanoTime();
        taken.keySet().removeIf(isMoving.negate());
        if (isWalking || beganNs - lookNs < 0 || !areUsed() || nodes.awaitsRegistrations(beganNs)) {
            return;
        }
        lookNs = beganNs + LOOK_NS;
        Settings settings = settings();
        if (!settings.equals(searched)) {
            pass = new ClassPass();
            searched = null;
        } else if (hasNext() || beganNs - dueNs < 0) {
            return;
        }
        if (!taken.isEmpty()) {
            return;
        }
        isWalking = true;
        ClassPass.Input input = input(volumes());
        FragmentChooser fragments =
                new FragmentChooser(
                        allNodes(),
                        nodes.placement().classified(beganNs),
                        Set.of(),
                        Map.of(),
                        _ -> false);
        var _ =
                read(
                                tables ->
                                        ClassPass.ofChunks(tables, input)
                                                .withPacks(tables, fragments),
                                readers)
                        .whenCompleteAsync(
                                (found, failure) -> {
                                    isWalking = false;
                                    if (failure == null) {
                                        onWalked(found, settings, beganNs);
                                    } else {
                                        lookNs = context.clock().nanoTime() + IDLE_NS;
                                        LOG.warn(
                                                "The search for chunks on another disk class has failed",
                                                failure);
                                    }
                                },
                                context.executor());
    }

    private void onWalked(ClassPass found, Settings settings, long beganNs) {
        long tookNs = context.clock().nanoTime() - beganNs;
        pass = found;
        searched = settings;
        failed.clear();
        packs.onMisplaced(found.packs);
        if (!found.crossings.isEmpty()) {
            onCrossings.run();
        }
        dueNs =
                beganNs
                        + (hasNext() || !found.packs.isEmpty()
                                ? BUSY_FACTOR * tookNs
                                : Math.max(IDLE_NS, IDLE_FACTOR * tookNs));
    }

    private <T> CompletableFuture<T> read(Function<Tables, T> search, Executor readers) {
        MetadataLog log = context.log();
        return log.syncRead().thenApplyAsync(_ -> log.readCommitted(search::apply), readers);
    }

    private Map<Integer, VolumeRow> volumes() {
        return context.log().read(Tables::volumes).stream()
                .collect(Collectors.toMap(VolumeRow::id, volume -> volume));
    }

    private Settings settings() {
        var settings = new Settings(new HashMap<>(), new HashMap<>());
        volumes().forEach((id, volume) -> settings.volumes.put(id, volume.classes()));
        settings.volumes.values().removeIf(VolumeClasses.NONE::equals);
        nodes.all().forEach(node -> settings.nodes.put(node.row().id(), node.row().diskClass()));
        return settings;
    }

    /** The nodes with their own classes, because a dry run may precede the first use of a class. */
    private List<Candidate> allNodes() {
        return nodes.placement().allNodes(context.clock().nanoTime()).stream()
                .map(
                        each ->
                                each.withClass(
                                        Objects.requireNonNull(nodes.node(each.node()))
                                                .row()
                                                .diskClass()))
                .toList();
    }

    private ClassPass.Input input(Map<Integer, VolumeRow> volumes) {
        var chooser =
                new MoveChooser(
                        allNodes(),
                        nodes.placement().classified(context.clock().nanoTime()),
                        Set.of(),
                        Map.of());
        return new ClassPass.Input(
                volumes, chooser, nodes.maintained(context.clock()), Set.copyOf(failed));
    }

    /** Counts what would have to move to each class if a volume had this row. */
    public CompletableFuture<Function<DiskClass, ClassProgress>> preview(
            VolumeRow volume, Executor readers) {
        ClassPass.Input input = input(Map.of(volume.id(), volume));
        return read(tables -> ClassPass.ofChunks(tables, input)::ofClass, readers);
    }

    Crossings crossings() {
        return pass.crossings;
    }

    boolean hasNext() {
        return !pass.listed.isEmpty();
    }

    /** Takes a chunk. Only after {@link #hasNext}. */
    ChunkId next() {
        ClassPass.Misplaced next = pass.listed.remove();
        taken.put(next.chunk(), next);
        return next.chunk();
    }

    /** What the pass has found about a taken chunk, or null for any other chunk. */
    ClassPass.@Nullable Misplaced taken(ChunkId chunk) {
        return taken.get(chunk);
    }

    /**
     * A replica of a taken chunk has moved. The next one follows at once, so that few chunks are on
     * two classes.
     *
     * @param isLast whether all replicas are on the class now
     */
    void onMoved(ChunkId chunk, boolean isLast) {
        if (taken.remove(chunk) instanceof ClassPass.Misplaced moved) {
            pass.count(moved, isLast ? -1 : 0, -1, 0);
            if (!isLast) {
                pass.listed.addFirst(moved);
            }
        }
    }

    void onFailed(ChunkId chunk) {
        failed.add(chunk);
    }

    /** The chunks of a volume that are not on their class. */
    public ClassProgress ofVolume(int volume) {
        return settings().equals(searched)
                ? pass.ofVolume(volume)
                : ClassProgress.getDefaultInstance();
    }

    /** The chunks and packs that belong on a class, and are elsewhere. */
    public ClassProgress ofClass(DiskClass diskClass) {
        return settings().equals(searched)
                ? pass.ofClass(diskClass)
                : ClassProgress.getDefaultInstance();
    }
}
