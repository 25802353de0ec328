package org.keelfs.metadata.heal;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.Restores;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.VolumesProto.VolumeReplication;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the chunks that have to gain or lose replicas after a volume's replica count was changed,
 * and supplies them to the {@link Healer}. A resize ends when a pass finds none and no change is in
 * progress. A new leader starts over. Confined to the service's executor.
 */
public final class Resizes {
    private static final Logger LOG = LoggerFactory.getLogger(Resizes.class);

    private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(1);

    /** Passes take a fifth of one thread at most. */
    private static final int PAUSE_FACTOR = 5;

    /** Maximum number of obstacles that fit into the status message. */
    private static final int OBSTACLES_MAX = 20;

    private final ServiceContext context;
    private final NodeTable nodes;
    private final Predicate<ChunkId> isMoving;

    /** The chunks that the healer has taken. */
    private final Map<ChunkId, ResizePass> taken = new HashMap<>();

    private Map<Integer, ResizePass> passes = Map.of();
    private long dueNs;
    private boolean isWalking;

    /** Ends a resize, unless the replica count has changed since the pass. */
    private record EndResizeTransaction(VolumeRow walked) implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            VolumeRow now = tables.volume(walked.id());
            if (now == null
                    || now.resizing() != walked.resizing()
                    || tables.removedVolumes().get(now.id()) != null
                    || Restores.isPending(tables)) {
                return false;
            }
            tables.putVolume(now.withResizing(0));
            return true;
        }
    }

    /**
     * @param isMoving whether the change of a chunk runs, or waits for its turn
     */
    Resizes(ServiceContext context, NodeTable nodes, Predicate<ChunkId> isMoving) {
        this.context = context;
        this.nodes = nodes;
        this.isMoving = isMoving;
        this.dueNs = context.clock().nanoTime();
    }

    /** Begins the next pass if that is due. Called ten times a second. */
    public void tick(Executor readers) {
        long beganNs = context.clock().nanoTime();
        taken.keySet().removeIf(isMoving.negate());
        if (isWalking || beganNs - dueNs < 0) {
            return;
        }
        dueNs = beganNs + PAUSE_NS;
        MetadataLog log = context.log();
        List<VolumeRow> resizing =
                log.read(Tables::volumes).stream()
                        .filter(volume -> volume.resizing() != 0)
                        .toList();
        if (resizing.isEmpty() || resizing.stream().anyMatch(volume -> passOf(volume) == null)) {
            passes = Map.of();
        }
        if (resizing.isEmpty() || !taken.isEmpty() || hasNext() || log.read(Restores::isPending)) {
            return;
        }
        isWalking = true;
        Set<NodeId> living = nodes.living(beganNs);
        var _ =
                log.syncRead()
                        .thenApplyAsync(
                                _ -> log.readCommitted(tables -> walk(tables, living)), readers)
                        .whenCompleteAsync(
                                (found, failure) -> {
                                    isWalking = false;
                                    dueNs =
                                            beganNs
                                                    + Math.max(
                                                            PAUSE_NS,
                                                            PAUSE_FACTOR
                                                                    * (context.clock().nanoTime()
                                                                            - beganNs));
                                    if (failure == null) {
                                        onWalked(found);
                                    } else {
                                        LOG.warn(
                                                "The search for chunks with another number of replicas has failed",
                                                failure);
                                    }
                                },
                                context.executor());
    }

    private static Map<Integer, ResizePass> walk(Tables tables, Set<NodeId> living) {
        return ResizePass.run(
                tables,
                volume -> volume.resizing() != 0,
                living,
                () -> {
                    if (Thread.currentThread().isInterrupted()) {
                        throw new CancellationException();
                    }
                });
    }

    private void onWalked(Map<Integer, ResizePass> found) {
        for (ResizePass pass : found.values()) {
            pass.obstacle = passOf(pass.volume) instanceof ResizePass before ? before.obstacle : "";
            if (pass.left == 0) {
                var _ = context.log().submit(new EndResizeTransaction(pass.volume));
            }
        }
        found.values().removeIf(pass -> pass.left == 0);
        passes = found;
    }

    private @Nullable ResizePass passOf(VolumeRow volume) {
        return passes.get(volume.id()) instanceof ResizePass pass
                        && pass.volume.resizing() == volume.resizing()
                ? pass
                : null;
    }

    boolean hasNext() {
        return passes.values().stream().anyMatch(pass -> !pass.listed.isEmpty());
    }

    /** Takes a chunk. Only after {@link #hasNext}. */
    ChunkId next() {
        ResizePass pass =
                passes.values().stream()
                        .filter(each -> !each.listed.isEmpty())
                        .findFirst()
                        .orElseThrow();
        ChunkId chunk = pass.listed.remove();
        taken.put(chunk, pass);
        return chunk;
    }

    /**
     * The number of replicas that the chunk should have now. For a chunk that is not taken, that is
     * its present number.
     */
    int wantedSize(ChunkRow row) {
        return taken.get(row.id()) instanceof ResizePass pass
                        && context.log().read(tables -> tables.volume(pass.volume.id()))
                                instanceof VolumeRow volume
                ? volume.replicas()
                : row.replicas().size();
    }

    /**
     * @param obstacle why the attempt failed, or empty if the chunk now has its new replica count
     */
    void onTried(ChunkId chunk, String obstacle) {
        if (taken.get(chunk) instanceof ResizePass pass) {
            pass.obstacle = "%.100s".formatted(obstacle);
            pass.left -= obstacle.isEmpty() && pass.left > 0 ? 1 : 0;
        }
    }

    /** The volumes that are being resized, or have too few replicas for the cluster. */
    public List<VolumeReplication> status() {
        boolean hasNodes =
                nodes.placement().candidates(context.clock().nanoTime()).size()
                        >= VolumeRow.SAFE_REPLICAS;
        List<VolumeReplication> all = new ArrayList<>();
        int obstacles = 0;
        for (VolumeRow volume : context.log().read(Tables::volumes)) {
            var one =
                    VolumeReplication.newBuilder()
                            .setName(volume.name())
                            .setReplicas(volume.replicas())
                            .setResizing(volume.resizing() != 0)
                            .setFragile(hasNodes && volume.replicas() < VolumeRow.SAFE_REPLICAS)
                            .setIntended(volume.replicasChosen() || volume.isPrivate());
            if (passOf(volume) instanceof ResizePass pass) {
                one.setChunks(pass.chunks)
                        .setChunksLeft(pass.left)
                        .setObstacle(obstacles++ < OBSTACLES_MAX ? pass.obstacle : "");
            }
            if (one.getResizing() || one.getFragile()) {
                all.add(one.build());
            }
        }
        return all.stream()
                .sorted(Comparator.comparing(each -> !each.getResizing()))
                .limit(MessageLimits.REPLICATIONS_MAX)
                .toList();
    }
}
