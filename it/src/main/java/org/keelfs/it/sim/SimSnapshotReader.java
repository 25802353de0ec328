package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimSnapshotCounts.SnapshotCase;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.layout.rules.RequestedChunk;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.SessionId;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.ReadOutcome;
import org.keelfs.register.ReadRound;
import org.keelfs.register.SealOutcome;
import org.keelfs.register.SealPlan;
import org.keelfs.register.ValueRun;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.SnapshotRow;

/**
 * Performs a client's reads of volume snapshots. It caches each layout until a read fails, even
 * after the snapshot has been deleted. When the faults are over, it reads each snapshot once more.
 */
final class SimSnapshotReader {
    private final SimClient client;
    private final SimCluster cluster;
    private final TreeMap<ChunkPosition, OldChunk> kept = new TreeMap<>();

    /** The last epoch of each chunk in which this reader could not continue. */
    private final TreeMap<ChunkPosition, Long> ended = new TreeMap<>();

    private final TreeSet<ChunkPosition> readAfterFaults = new TreeSet<>();

    /**
     * @param session null where there are no replicas
     */
    private record OldChunk(ChunkPosition at, SimLayout layout, @Nullable ChunkSession session) {}

    SimSnapshotReader(SimClient client) {
        this.client = client;
        this.cluster = client.cluster;
    }

    /** The process of the client begins. */
    void start() {
        kept.clear();
        ended.clear();
        if (cluster.options.snapshotPercent > 0) {
            pause();
        }
    }

    boolean finished() {
        return unread().isEmpty();
    }

    private List<ChunkPosition> unread() {
        var all = new ArrayList<ChunkPosition>();
        for (SnapshotRow row : cluster.snapshots.living()) {
            for (int index = 0; index < cluster.options.chunks; index++) {
                all.add(new ChunkPosition(cluster.metadata.file().inSnapshot(row.number()), index));
            }
        }
        all.removeAll(readAfterFaults);
        return all;
    }

    private void pause() {
        client.later(cluster.scheduler.between(0, cluster.options.snapshotPauseNs), this::begin);
    }

    private void begin() {
        List<ChunkPosition> choice = unread();
        if (!cluster.healed()) {
            choice.addAll(kept.keySet());
        }
        if (!choice.isEmpty()) {
            ChunkPosition at = choice.get(cluster.scheduler.below(choice.size()));
            Optional.ofNullable(kept.get(at)).ifPresentOrElse(this::read, () -> ask(at));
        } else if (!cluster.healed()) {
            pause();
        }
    }

    private void ask(ChunkPosition at) {
        long known = ended.getOrDefault(at, 0L);
        var want =
                new RequestedChunk(
                        at.inode(),
                        at.index(),
                        false,
                        new byte[0],
                        known,
                        known != 0,
                        RequestedChunk.Use.READ);
        SessionId from = client.session();
        client.<SimLayout>askInAnySession(
                reply -> {
                    var _ =
                            cluster.metadata
                                    .leases()
                                    .table()
                                    .tryGrant(from, at.inode(), LeaseMode.READ);
                    cluster.metadata.layout(from, want, reply);
                },
                layout -> onLayout(at, from, layout));
    }

    private void onLayout(ChunkPosition at, SessionId from, SimLayout layout) {
        ChunkRow row = layout.chunk();
        if (layout.refusal() != null) {
            pause();
            return;
        }
        if (row == null) {
            read(new OldChunk(at, layout, null));
            return;
        }
        var grant =
                new ChunkGrant(
                        row.id(),
                        row.epoch(),
                        row.replicas(),
                        cluster.whole(),
                        ChunkGrant.Mode.READ,
                        from);
        var chunk = new OldChunk(at, layout, ChunkSession.joined(grant, client.counters(), null));
        if (row.opened()) {
            read(chunk);
            return;
        }
        var plan = new SealPlan(grant, grant.set(), layout.hint(), cluster.times());
        client.run(
                layout,
                row.origin() == null ? cluster.rules.seal(plan) : cluster.rules.sealCopy(plan),
                outcome -> {
                    if (outcome instanceof SealOutcome.Sealed sealed) {
                        client.<Boolean>askInAnySession(
                                reply ->
                                        cluster.metadata.sealed(from, row.id(), row.epoch(), reply),
                                _ -> {});
                        read(
                                new OldChunk(
                                        at,
                                        layout,
                                        ChunkSession.opened(grant, sealed, client.counters())));
                    } else {
                        onFailed(chunk);
                    }
                });
    }

    private void read(OldChunk chunk) {
        kept.put(chunk.at, chunk);
        ChunkSession session = chunk.session;
        if (session == null) {
            readPack(chunk, List.of());
            return;
        }
        var sources = new ArrayList<>(session.grant().set().nodes());
        sources.removeIf(node -> !session.readable(node, cluster.whole()));
        if (sources.isEmpty()) {
            onFailed(chunk);
            return;
        }
        Collections.rotate(sources, cluster.scheduler.below(sources.size()));
        client.run(
                chunk.layout,
                new ReadRound(
                        session,
                        cluster.whole(),
                        sources,
                        ReadRound.FirstAsked.FEWEST,
                        // The contents of a snapshot never change, so any lease will do.
                        () -> cluster.options.leasedReads && client.leaseIsValid(),
                        cluster.times()),
                outcome -> {
                    if (outcome instanceof ReadOutcome.Answered(var found, _, _)) {
                        readPack(chunk, found);
                    } else {
                        onFailed(chunk);
                    }
                });
    }

    private void readPack(OldChunk chunk, List<ValueRun> found) {
        long pack = chunk.layout.pack();
        new SimPackReader(client, chunk.at.inode())
                .read(
                        new SimPackReader.Rest(
                                (int) chunk.at.index(), pack, cluster.whole(), found),
                        values -> {
                            cluster.snapshots.onRead(chunk.at, values);
                            if (pack != 0) {
                                cluster.snapshots.counts.count(SnapshotCase.READ_OF_PACK);
                            }
                            if (cluster.healed()) {
                                readAfterFaults.add(chunk.at);
                            }
                            pause();
                        },
                        _ -> onFailed(chunk));
    }

    private void onFailed(OldChunk chunk) {
        kept.remove(chunk.at);
        if (chunk.session != null) {
            ended.put(chunk.at, chunk.session.grant().epoch());
        }
        pause();
    }
}
