package org.keelfs.metadata.restore;

import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.namespace.VolumeRemovals;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.PlaceableSpace;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.RemovedVolumeRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeClasses;
import org.keelfs.schema.VolumeRow;

/**
 * Tracks how much space the holds of backups occupy, and whether the cluster is so full that
 * applications need it. Confined to the service's executor.
 */
public final class HeldSpace {
    /** Below this free share, only the newest backup is held. */
    private static final double LOW_SHARE = 0.10;

    /** Below this free share, the newest backup is released too, if that frees enough space. */
    private static final double FULL_SHARE = 0.02;

    /** Holding less than this share of the space is no reason to give up the last exact backup. */
    private static final double WORTHWHILE_SHARE = 0.01;

    /** A count takes a hundredth of one thread at most. */
    private static final int PAUSE_FACTOR = 100;

    private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(2);

    /** How short of space the cluster is. */
    enum Pressure {
        NONE,
        LOW,
        FULL
    }

    private final ServiceContext context;
    private final NodeTable nodes;
    private final BooleanSupplier isMetadataFull;
    private final Executor readers;
    private long heldBytes;

    /** When the count of {@link #heldBytes} began. */
    private long countedNs;

    private long dueNs;
    private boolean isCounting;

    /**
     * @param readers runs the scans of layers
     */
    public HeldSpace(
            ServiceContext context,
            NodeTable nodes,
            BooleanSupplier isMetadataFull,
            Executor readers) {
        this.context = context;
        this.nodes = nodes;
        this.isMetadataFull = isMetadataFull;
        this.readers = readers;
        this.dueNs = context.clock().nanoTime();
        this.countedNs = dueNs;
    }

    private int replicas() {
        return context.log().read(Tables::volumes).stream()
                .mapToInt(VolumeRow::replicas)
                .max()
                .orElse(1);
    }

    /**
     * The classes of the volume with the least free share, because free HDDs do not relieve full
     * SSDs.
     */
    private VolumeClasses fullest() {
        return context.log().read(Tables::volumes).stream()
                .map(VolumeRow::classes)
                .distinct()
                .min(Comparator.comparingDouble(this::freeShare))
                .orElse(VolumeClasses.NONE);
    }

    private List<Candidate> candidates(VolumeClasses classes) {
        return nodes.placement().classified(context.clock().nanoTime()).stream()
                .filter(node -> classes.includes(node.diskClass()))
                .toList();
    }

    private double freeShare(VolumeClasses classes) {
        int replicas = replicas();
        return PlaceableSpace.freeShare(
                candidates(classes),
                replicas,
                nodes.placement().placeableBytes(replicas, classes, context.clock().nanoTime()));
    }

    Pressure pressure() {
        double free = freeShare(fullest());
        if (free < FULL_SHARE || isMetadataFull.getAsBoolean()) {
            return Pressure.FULL;
        }
        return free < LOW_SHARE ? Pressure.LOW : Pressure.NONE;
    }

    /**
     * Whether releasing all holds would relieve a full cluster, according to a count that began
     * after the given time. Call it repeatedly, because it starts the counts. A full metadata disk
     * needs no count: while a hold exists, removing a file only moves its rows into a snapshot.
     */
    boolean isWorthReleasing(long sinceNs) {
        if (isMetadataFull.getAsBoolean()) {
            return true;
        }
        long totalBytes = PlaceableSpace.totalBytes(candidates(fullest()), replicas());
        return heldBytes() > WORTHWHILE_SHARE * totalBytes && countedNs - sinceNs > 0;
    }

    /** The last count of the bytes of files. Begins the next count if that is due. */
    long heldBytes() {
        long beganNs = context.clock().nanoTime();
        if (!isCounting && beganNs - dueNs >= 0) {
            isCounting = true;
            var _ =
                    CompletableFuture.supplyAsync(
                                    () -> context.log().readCommitted(HeldSpace::count), readers)
                            .whenCompleteAsync(
                                    (bytes, failure) -> {
                                        isCounting = false;
                                        if (failure == null) {
                                            heldBytes = bytes;
                                            countedNs = beganNs;
                                        }
                                        dueNs =
                                                beganNs
                                                        + Math.max(
                                                                PAUSE_NS,
                                                                PAUSE_FACTOR
                                                                        * (context.clock()
                                                                                        .nanoTime()
                                                                                - beganNs));
                                    },
                                    context.executor());
        }
        return heldBytes;
    }

    private static long count(Tables tables) {
        long bytes =
                tables.snapshots().all().stream()
                        .filter(SnapshotRow::isHeld)
                        .mapToLong(tables.snapshots()::heldBytes)
                        .sum();
        for (RemovedVolumeRow removed : tables.removedVolumes().all()) {
            int volume = removed.volume().id();
            bytes +=
                    VolumeRemovals.isHeld(tables, volume)
                            ? tables.usage().sum(QuotaAccount.ofVolume(volume)).capped().bytes()
                            : 0;
        }
        return bytes;
    }
}
