package org.keelfs.it.sim;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.SectorRun;
import org.keelfs.register.ChunkGrant.Mode;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.ReadOutcome;
import org.keelfs.register.ReadPlan;
import org.keelfs.register.ReadRound;
import org.keelfs.register.ReadRound.FirstAsked;
import org.keelfs.register.StaleEpoch;
import org.keelfs.register.ValueRun;
import org.keelfs.register.WriteOutcome;
import org.keelfs.register.WriteRound;

/** The operations of a {@link SimClient} on its chunk, as client.quorum drives them. */
final class SimIo {
    /** Attempts before an operation gives up; the waiting for leases does not count. */
    static final int ATTEMPTS_MAX = 12;

    private final SimClient client;
    private final SimCluster cluster;

    /** Writes of the present epoch whose outcome is unknown: to be sent again before a read. */
    private final List<InDoubt> inDoubt = new ArrayList<>();

    private final List<SectorRun> writing = new ArrayList<>();

    private record InDoubt(
            ChunkSession session, WriteRound round, RoundRunner<WriteOutcome> runner) {}

    SimIo(SimClient client) {
        this.client = client;
        this.cluster = client.cluster;
    }

    /** Forgets the writes in doubt, because they must not be resent once the lease is gone. */
    void forget() {
        inDoubt.clear();
    }

    /** The process starts anew. */
    void restart() {
        forget();
        writing.clear();
    }

    void begin(SimOperation operation, boolean absent) {
        var session = client.opener().chunk();
        if (operation.unknown && !mayWriteAgain(operation)) {
            client.end(operation);
            return;
        }
        switch (operation.kind) {
            case READ -> {
                if (absent && client.opener().pack() != 0) {
                    readPack(operation, null, client.opener().pack(), List.of());
                } else if (absent || session == null) {
                    zeros(operation);
                } else {
                    read(operation, session);
                }
            }
            case WRITE, TRIM -> {
                if (session == null || writing.stream().anyMatch(operation.run::overlaps)) {
                    client.again(operation);
                } else {
                    write(operation, session);
                }
            }
            case TRUNCATE -> truncate(operation);
            case CLONE -> cloneChunk(operation);
            case PACK -> client.opener().startPacker(() -> client.end(operation));
        }
    }

    /**
     * R6: a new timestamp for a write of unknown outcome only under the lease under which it was
     * sent: no other session can have written since.
     */
    private boolean mayWriteAgain(SimOperation operation) {
        return client.mode() == Mode.WRITE && operation.sentUnder == client.grant();
    }

    // ---- reads ----

    private void zeros(SimOperation read) {
        if (client.leaseIsValid()) {
            client.answer(read, Collections.nCopies(read.run.count(), 0L));
        } else {
            client.again(read);
        }
    }

    private void read(SimOperation read, ChunkSession session) {
        switch (session.readPlan(read.run)) {
            case ReadPlan.Zeros() -> zeros(read);
            case ReadPlan.Settle(_) -> settle(read, session);
            case ReadPlan.NoSource(_) -> {
                if (session.needsFreshEpoch()) {
                    over(read, session);
                } else {
                    catchUp(session);
                    client.again(read);
                }
            }
            case ReadPlan.Ask(var parts) ->
                    readPart(
                            read,
                            session,
                            client.opener().pack(),
                            new ArrayDeque<>(parts),
                            new ArrayList<>());
        }
    }

    private void readPart(
            SimOperation read,
            ChunkSession session,
            long pack,
            ArrayDeque<ReadPlan.RunPart> parts,
            List<ValueRun> values) {
        var part = parts.poll();
        if (part == null) {
            readPack(read, session, pack, values);
            return;
        }
        var sources = new ArrayList<>(part.sources());
        Collections.rotate(sources, cluster.scheduler.below(sources.size()));
        var first = cluster.scheduler.below(2) == 0 ? FirstAsked.FEWEST : FirstAsked.ALL;
        var round =
                new ReadRound(
                        session,
                        part.run(),
                        sources,
                        first,
                        cluster.options.leasedReads
                                ? client.readLease(session)
                                : ReadRound.ReadLease.NONE,
                        cluster.times());
        var _ =
                client.run(
                        round,
                        session,
                        outcome -> {
                            switch (cluster.rules.overPack(outcome, pack)) {
                                case ReadOutcome.Answered(var found, _, _) -> {
                                    values.addAll(found);
                                    readPart(read, session, pack, parts, values);
                                }
                                case ReadOutcome.InDoubt(_) -> settle(read, session);
                                case StaleEpoch(_) -> over(read, session);
                                default -> catchUpAndRetry(read, session);
                            }
                        });
    }

    /**
     * Retries the operation, which is waiting for lagging replicas to catch up. A real mount checks
     * for them every second (client.quorum's ChunkRepair).
     */
    private void catchUpAndRetry(SimOperation operation, ChunkSession session) {
        catchUp(session);
        client.again(operation);
    }

    /** Repeats the writes in doubt, then reads again. If they fail, the read fails too (R5). */
    private void settle(SimOperation read, ChunkSession session) {
        if (session.passed() != null) {
            over(read, session);
            return;
        }
        InDoubt first = null;
        for (InDoubt entry : inDoubt) {
            if (entry.session.equals(session) && entry.round.request().run().overlaps(read.run)) {
                first = entry;
                break;
            }
        }
        if (first != null) {
            inDoubt.remove(first);
            resume(first);
        }
        catchUpAndRetry(read, session);
    }

    private void resume(InDoubt entry) {
        entry.round.resume(cluster.times(), cluster.scheduler.nowNs(), entry.runner);
        entry.runner.settle();
    }

    /**
     * Completes a read. Sectors that the replicas did not return are read from the erasure-coded
     * chunk (pack).
     */
    private void readPack(
            SimOperation read, @Nullable ChunkSession session, long pack, List<ValueRun> found) {
        client.packReader.read(
                new SimPackReader.Rest(0, pack, read.run, found),
                values -> client.answer(read, values),
                repacked -> {
                    if (repacked && session != null) {
                        over(read, session);
                        return;
                    }
                    if (repacked && client.opener().isAbsent()) {
                        client.opener().forget();
                    }
                    client.again(read);
                });
    }

    // ---- writes ----

    private void sent(SimOperation write, ChunkSession session) {
        write.sentUnder = client.grant();
        client.onSent(write, session.grant().epoch());
    }

    private void write(SimOperation write, ChunkSession session) {
        sent(write, session);
        writing.add(write.run);
        var round = cluster.rules.write(session, write.run, write.payload(), cluster.times());
        var holder = new ArrayList<RoundRunner<WriteOutcome>>(1);
        var runner =
                client.prepare(
                        round,
                        session,
                        outcome -> onWritten(write, session, round, holder.getFirst(), outcome));
        holder.add(runner);
        runner.start();
    }

    private void onWritten(
            SimOperation write,
            ChunkSession session,
            WriteRound round,
            RoundRunner<WriteOutcome> runner,
            WriteOutcome outcome) {
        boolean first = !write.ended;
        switch (outcome) {
            case WriteOutcome.Stored(_, _, var missing, _) -> {
                if (first) {
                    writing.remove(write.run);
                    client.done(write);
                }
                if (!missing.isEmpty() && cluster.scheduler.chance(60)) {
                    catchUp(session);
                }
            }
            case StaleEpoch(_) -> {
                if (first) {
                    writing.remove(write.run);
                    write.unknown = true;
                    over(write, session);
                }
            }
            default -> {
                var entry = new InDoubt(session, round, runner);
                boolean current = session.equals(client.opener().chunk());
                if (first && current && cluster.scheduler.chance(cluster.options.resumePercent)) {
                    resume(entry);
                    return;
                }
                if (current) {
                    inDoubt.add(entry);
                }
                if (first) {
                    writing.remove(write.run);
                    client.end(write); // EIO
                }
            }
        }
    }

    private void cloneChunk(SimOperation clone) {
        var from = client.session();
        Runnable command =
                () ->
                        client.<Boolean>ask(
                                reply -> cluster.metadata.cloneFile(from, 0, reply),
                                _ -> {
                                    client.opener().forget();
                                    client.end(clone);
                                });
        client.opener().freeze(0, command);
    }

    private void truncate(SimOperation truncate) {
        truncate.entries.forEach(e -> cluster.history.sent(e, client.opener().seenEpoch()));
        var from = client.session();
        client.<Boolean>ask(
                reply -> cluster.metadata.truncate(from, reply),
                dropped -> {
                    client.opener().forget();
                    inDoubt.clear();
                    if (dropped) {
                        client.done(truncate);
                    } else {
                        client.end(truncate);
                    }
                });
    }

    // ---- epochs ----

    /** A later epoch is promised, so this session of the chunk is over. */
    private void over(SimOperation operation, ChunkSession session) {
        if (session.equals(client.opener().chunk())) {
            inDoubt.clear();
            if (!client.opener().isOpening() && client.mode() != null) {
                client.opener().openAnew();
            }
        }
        client.again(operation);
    }

    private void catchUp(ChunkSession session) {
        var behind = session.behind();
        if (behind.isEmpty() || !session.equals(client.opener().chunk())) {
            return;
        }
        var target = behind.get(cluster.scheduler.below(behind.size()));
        if (client.catchingUp.add(target)) {
            var round = cluster.rules.catchUp(session, target, cluster.times());
            var _ = client.run(round, session, _ -> client.catchingUp.remove(target));
        }
    }
}
