package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.it.sim.SimSnapshotCounts.SnapshotCase;
import org.keelfs.metadata.layout.rules.RequestedChunk;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.ReadOutcome;
import org.keelfs.register.SealOutcome;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SharedWriteRound;
import org.keelfs.register.StaleEpoch;
import org.keelfs.register.ValueRun;
import org.keelfs.register.WriteOutcome;
import org.keelfs.schema.ChunkRow;

/**
 * One host's access to one chunk of a shared device (R8). A host has no lease and no cache, and
 * only an interrupt aborts an operation. The host keeps the chunk open whatever happens to its
 * session.
 */
final class SimSharedChunk {
    private static final long ASK_AGAIN_NS = 8_000;

    private final SimClient client;
    private final SimCluster cluster;
    private final int index;

    /** Operations that began too late to use the layout request in flight. */
    private final List<SimOperation> waiting = new ArrayList<>();

    private @Nullable Held kept;
    private boolean asking;

    /** The last epoch in which this host could not continue, or 0. */
    private long endedEpoch;

    /**
     * @param session null where there is no chunk
     */
    private record Held(SimLayout layout, @Nullable ChunkSession session, long yieldsBefore) {
        boolean isWritable() {
            return layout.chunk() != null && layout.chunk().isShared();
        }
    }

    SimSharedChunk(SimClient client, int index) {
        this.client = client;
        this.cluster = client.cluster;
        this.index = index;
    }

    /** Ends the epoch of a chunk that a snapshot may have by now. Returns whether it did. */
    private boolean endIfYielded(Held held) {
        boolean ends = held.isWritable() && client.hasYielded(held.yieldsBefore);
        if (ends) {
            endedEpoch = Math.max(endedEpoch, Objects.requireNonNull(held.layout.chunk()).epoch());
            kept = null;
        }
        return ends;
    }

    void begin(SimOperation operation) {
        Held held = kept;
        if (held != null && !endIfYielded(held) && (held.isWritable() || !writes(operation))) {
            run(operation, held);
        } else {
            waiting.add(operation);
            ask();
        }
    }

    private static boolean writes(SimOperation operation) {
        return operation.kind == SimOperation.Kind.WRITE || operation.metChunk;
    }

    // ---- the chunk ----

    private void ask() {
        if (asking || waiting.isEmpty()) {
            return;
        }
        asking = true;
        var askers = List.copyOf(waiting);
        waiting.clear();
        var want =
                new RequestedChunk(
                        cluster.metadata.file(),
                        index,
                        askers.stream().anyMatch(SimSharedChunk::writes),
                        new byte[1],
                        endedEpoch,
                        endedEpoch != 0,
                        RequestedChunk.Use.SHARED);
        var from = client.session();
        long yieldsAsked = client.yields();
        client.<SimLayout>askInAnySession(
                reply -> cluster.metadata.layout(from, want, reply),
                layout -> {
                    long yieldsBefore = cluster.rules.yieldsBefore(yieldsAsked, client.yields());
                    var row = layout.chunk();
                    if (layout.refusal() != null) {
                        client.later(ASK_AGAIN_NS, () -> resume(askers));
                    } else if (row == null) {
                        use(new Held(layout, null, yieldsBefore), askers);
                    } else {
                        var grant =
                                new ChunkGrant(
                                        row.id(),
                                        row.epoch(),
                                        row.replicas(),
                                        cluster.whole(),
                                        ChunkGrant.Mode.SHARED,
                                        from);
                        open(
                                new Held(
                                        layout,
                                        ChunkSession.joined(grant, client.counters(), null),
                                        yieldsBefore),
                                row,
                                grant,
                                askers);
                    }
                });
    }

    private void open(Held held, ChunkRow row, ChunkGrant grant, List<SimOperation> askers) {
        SimLayout layout = held.layout;
        if (row.opened()) {
            use(held, askers);
            return;
        }
        var plan = new SealPlan(grant, grant.set(), layout.hint(), cluster.times());
        client.run(
                layout,
                row.origin() == null ? cluster.rules.seal(plan) : cluster.rules.sealCopy(plan),
                outcome -> {
                    if (outcome instanceof SealOutcome.Sealed) {
                        report(grant);
                        use(held, askers);
                    } else {
                        endedEpoch = grant.epoch();
                        resume(askers);
                    }
                });
    }

    private void report(ChunkGrant of) {
        cluster.metadata.device().onOpened(of.chunk(), of.epoch());
        client.<Boolean>askInAnySession(
                reply -> cluster.metadata.sealed(of.session(), of.chunk(), of.epoch(), reply),
                _ -> {});
    }

    /**
     * Runs the waiting operations with a new layout. A layout of an absent or frozen chunk is valid
     * only for the reads that began before the request.
     */
    private void use(Held held, List<SimOperation> askers) {
        Invariant.check(
                held.isWritable() || askers.stream().noneMatch(SimSharedChunk::writes),
                "a host that writes gets a SHARED epoch");
        if (endIfYielded(held)) {
            cluster.snapshots.counts.count(SnapshotCase.LATE_LAYOUT);
            resume(askers);
            return;
        }
        boolean keeps = held.isWritable() || cluster.rules.hostKeeps(held.layout.chunk());
        kept = keeps ? held : null;
        askers.forEach(operation -> run(operation, held));
        resume(List.of());
    }

    private void resume(List<SimOperation> unserved) {
        var all = new ArrayList<>(unserved);
        all.addAll(waiting);
        waiting.clear();
        all.forEach(this::begin);
        asking = false;
        ask();
    }

    // ---- operations ----

    private void run(SimOperation operation, Held held) {
        boolean exists = held.session != null || held.layout.pack() != 0;
        operation.metChunk |= operation.kind == SimOperation.Kind.TRIM && exists;
        if (!exists && operation.kind == SimOperation.Kind.TRIM) {
            client.done(operation);
        } else if (!operation.kind.stores() && held.session == null) {
            readPack(operation, held, List.of());
        } else if (!operation.kind.stores() && held.session != null) {
            read(operation, held, held.session);
        } else if (held.session != null && held.isWritable()) {
            write(operation, held, held.session);
        } else {
            begin(operation); // The trim needs a copy of the frozen chunk.
        }
    }

    private void read(SimOperation read, Held held, ChunkSession session) {
        var order = new ArrayList<>(session.grant().set().nodes());
        Collections.rotate(order, cluster.scheduler.below(order.size()));
        client.run(
                held.layout,
                cluster.rules.sharedRead(session, read.run, order, cluster.times()),
                outcome -> {
                    if (outcome instanceof ReadOutcome.Answered(var found, _, _)) {
                        readPack(read, held, found);
                    } else {
                        again(read, held, session, outcome instanceof StaleEpoch);
                    }
                });
    }

    private void readPack(SimOperation read, Held held, List<ValueRun> found) {
        client.packReader.read(
                new SimPackReader.Rest(index, held.layout.pack(), read.run, found),
                values -> client.answer(read, values),
                _ -> begin(read));
    }

    private void write(SimOperation write, Held held, ChunkSession session) {
        long keyId = Objects.requireNonNull(held.layout.chunk()).keyId();
        if (write.sent != null && write.keyId != keyId) {
            client.end(write); // EIO: a pack has no timestamps, and may hold a later value.
            return;
        }
        write.keyId = keyId;
        client.onSent(write, session.grant().epoch());
        var round =
                write.sent == null
                        ? new SharedWriteRound(
                                session, write.run, _ -> write.payload(), cluster.times())
                        : cluster.rules.repeat(session, write.sent, cluster.times());
        if (write.sent != null) {
            cluster.counts.onRepeated(write.sent.timestamp().epoch(), held.layout);
        }
        client.run(
                held.layout,
                cluster.rules.sharedWrite(session, round),
                outcome -> {
                    if (outcome instanceof WriteOutcome.Stored) {
                        client.done(write);
                    } else {
                        write.sent = round.sent() == null ? write.sent : round.sent();
                        again(write, held, session, outcome instanceof StaleEpoch);
                    }
                });
    }

    /**
     * Handles a failed round. Hosts never bring a lagging replica up to date; only the seal of a
     * fresh epoch does.
     */
    private void again(SimOperation operation, Held held, ChunkSession session, boolean stale) {
        boolean ends = stale ? held.isWritable() : !session.behind().isEmpty();
        if (ends) {
            endedEpoch = Math.max(endedEpoch, session.grant().epoch());
        }
        if (ends || stale) {
            kept = held.equals(kept) ? null : kept;
        }
        if (!cluster.healed() && cluster.scheduler.chance(cluster.options.interruptPercent)) {
            client.end(operation);
        } else {
            begin(operation);
        }
    }
}
