package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.check.SnapshotReads;
import org.keelfs.it.sim.SimSnapshotCounts.SnapshotCase;
import org.keelfs.metadata.layout.rules.ChunkResult;
import org.keelfs.metadata.snapshot.CreateSnapshotTransaction;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.SessionId;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.SealOutcome;
import org.keelfs.register.SealPlan;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.SnapshotTables;

/**
 * Makes and deletes snapshots of the volume, in the steps of the metadata server's SnapshotMaker
 * and SnapshotDeletions. No client has dirty bytes, so there is no step for a sync.
 */
final class SimSnapshots {
    /** Some round trips. */
    private static final long YIELD_TIMEOUT_NS = 30_000;

    private static final long STEP_MAX_NS = 40_000;
    private static final int LIVING_MAX = 3;

    final SimSnapshotCounts counts = new SimSnapshotCounts();
    private final SimCluster cluster;
    private final SimMetadata metadata;
    private final SnapshotTables rows;
    private final TreeMap<Integer, SnapshotReads> reads = new TreeMap<>();
    private final List<SnapshotRow> living = new ArrayList<>();
    private @Nullable Making making;

    /** One attempt to make a snapshot. */
    private static final class Making {
        final long askedAt;
        final List<SessionId> asked = new ArrayList<>();
        final List<SessionId> yielded = new ArrayList<>();
        boolean decided;

        Making(long askedAt) {
            this.askedAt = askedAt;
        }
    }

    SimSnapshots(SimCluster cluster) {
        this.cluster = cluster;
        this.metadata = cluster.metadata;
        this.rows = metadata.tables.snapshots();
    }

    /** The snapshots that are not being deleted, the oldest first. */
    List<SnapshotRow> living() {
        return living;
    }

    /** The chunks that the layers hold. */
    List<ChunkRow> savedChunks() {
        var saved = new ArrayList<ChunkRow>();
        for (SnapshotRow row : reads.isEmpty() ? List.<SnapshotRow>of() : rows.all()) {
            rows.forEachSavedChunk(
                    row,
                    (_, entry) ->
                            Optional.ofNullable(metadata.row(entry.chunk())).ifPresent(saved::add));
        }
        return saved;
    }

    /** Makes or deletes a snapshot. */
    void step() {
        if (cluster.scheduler.below(LIVING_MAX) < living.size()) {
            delete(living.remove(cluster.scheduler.below(living.size())));
        } else if (making == null) {
            begin(new Making(cluster.history.now()));
        }
    }

    /** The server has forgotten its hold, and which sessions have a writer's layout. */
    void restart() {
        making = null;
        metadata.tables.sessions().forEach(session -> metadata.layouts().onRecovered(session.id()));
    }

    // ---- making ----

    private void begin(Making attempt) {
        making = attempt;
        if (cluster.rules.holdsLayouts()) {
            metadata.layouts().hold(SimMetadata.VOLUME);
        }
        metadata.tables.sessions().stream()
                .map(SessionRow::id)
                .filter(metadata.layouts()::mayWrite)
                .forEach(attempt.asked::add);
        cluster.trace("metadata asks %s to yield", attempt.asked);
        attempt.asked.forEach(session -> askToYield(attempt, session));
        cluster.scheduler.after(
                attempt.asked.isEmpty() ? 0 : YIELD_TIMEOUT_NS,
                SimMetadata.ENDPOINT,
                () -> decide(attempt));
    }

    private void askToYield(Making attempt, SessionId session) {
        SimClient client = cluster.clientOf(session);
        if (client == null) {
            return;
        }
        cluster.network.<SessionId>ask(
                SimMetadata.ENDPOINT,
                client.endpoint(),
                reply -> client.onYield(session, reply),
                answered -> {
                    if (!attempt.decided
                            && attempt.yielded.add(answered)
                            && attempt.yielded.containsAll(attempt.asked)) {
                        decide(attempt);
                    }
                });
    }

    private void decide(Making attempt) {
        if (attempt.decided || !attempt.equals(making)) {
            return;
        }
        attempt.decided = true;
        if (attempt.asked.stream()
                .anyMatch(
                        session ->
                                !attempt.yielded.contains(session)
                                        && metadata.leases().table().isOpen(session))) {
            counts.count(SnapshotCase.WRITER_SILENT);
        } else if (!cluster.healed()) {
            record(attempt);
        }
        metadata.whenSynced(
                () -> {
                    if (attempt.equals(making)) {
                        making = null;
                        metadata.release(attempt.yielded);
                    }
                });
    }

    private void record(Making attempt) {
        int number = rows.drawNumbers(SimMetadata.VOLUME, 1);
        var row = new SnapshotRow(SimMetadata.VOLUME, number, "", 0, false, false, new byte[0]);
        living.add(new CreateSnapshotTransaction(row).apply(metadata.tables));
        reads.put(number, cluster.history.volumeSnapshot(number, attempt.askedAt));
        counts.count(SnapshotCase.MADE);
        cluster.trace("metadata makes snapshot %d", number);
    }

    /** Seals a chunk for readers, as the server does. Passes on whether it is OPEN. */
    void settle(ChunkResult unsettled, Consumer<Boolean> then) {
        ChunkRow row = Objects.requireNonNull(unsettled.chunk());
        var grant =
                new ChunkGrant(
                        row.id(),
                        row.epoch(),
                        row.replicas(),
                        cluster.whole(),
                        ChunkGrant.Mode.READ,
                        new SessionId(0));
        var plan = new SealPlan(grant, grant.set(), unsettled.hint(), cluster.times());
        metadata.run(
                row.origin() == null ? cluster.rules.seal(plan) : cluster.rules.sealCopy(plan),
                row,
                metadata.originOf(row),
                false,
                outcome -> {
                    boolean opened =
                            outcome instanceof SealOutcome.Sealed
                                    && metadata.commitOpen(row.id(), row.epoch());
                    if (opened) {
                        counts.count(SnapshotCase.SETTLED);
                    }
                    metadata.layouts().onSealed(row.id(), row.epoch());
                    then.accept(opened);
                });
    }

    // ---- deleting ----

    private void delete(SnapshotRow row) {
        cluster.trace("metadata deletes snapshot %d", row.number());
        rows.beginDeletion(row, 0);
        deleteLater(row);
    }

    private void deleteLater(SnapshotRow row) {
        cluster.scheduler.after(
                cluster.scheduler.between(0, STEP_MAX_NS),
                SimMetadata.ENDPOINT,
                () -> {
                    if (rows.deleteStep(row.volume(), row.number(), 1)) {
                        counts.count(SnapshotCase.DELETED);
                    } else {
                        deleteLater(row);
                    }
                    metadata.collect();
                });
    }

    // ---- checks ----

    /** A client has read a whole chunk of an old file. */
    void onRead(ChunkPosition at, List<Long> values) {
        int number = at.inode().slot();
        cluster.trace("snapshot %d has %s in chunk %d", number, values, at.index());
        for (int i = 0; i < values.size(); i++) {
            Objects.requireNonNull(reads.get(number))
                    .onRead((int) at.index() * values.size() + i, values.get(i));
        }
        counts.count(cluster.options.shared ? SnapshotCase.READ_OF_DEVICE : SnapshotCase.READ);
        if (living.stream().noneMatch(row -> row.number() == number)) {
            counts.count(SnapshotCase.READ_AFTER_DELETION);
        }
    }
}
