package org.keelfs.client.quorum;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.QuorumLost;
import org.keelfs.register.ReadOutcome;
import org.keelfs.register.ReadPlan;
import org.keelfs.register.ReadRound;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.StaleEpoch;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads sector runs of chunks from their replicas. Each read plans which replicas have the data and
 * runs quorum rounds against them. It retries while writes are in flight or a replica is catching
 * up, and reopens the chunk if its epoch has ended. Thread-safe.
 */
final class ChunkReader {
    private static final Logger LOG = LoggerFactory.getLogger(ChunkReader.class);

    /** Pause before a new plan while writes are in flight or a replica has to catch up. */
    private static final long AGAIN_FIRST_MS = 5;

    private static final long AGAIN_MAX_MS = 250;

    /** Sectors to read from one replica before the next replica's turn. */
    private static final int TURN_SECTORS = 256;

    private final QuorumConfig config;
    private final NodeConnections nodes;
    private final ChunkOpener opener;
    private final ChunkRepair repair;
    private final ScheduledExecutorService timer;
    private final Executor workers;
    private final Predicate<OpenChunk> leased;

    /** Opens a chunk again because its epoch has ended. */
    interface Reopener {
        CompletableFuture<ChunkIo.LookupResult> reopen(OpenChunk chunk);
    }

    /**
     * Creates the reader of a mount.
     *
     * @param leased see {@link ReadRound.ReadLease#isValid}
     */
    ChunkReader(
            QuorumConfig config,
            NodeConnections nodes,
            ChunkOpener opener,
            ChunkRepair repair,
            ScheduledExecutorService timer,
            Executor workers,
            Predicate<OpenChunk> leased) {
        this.leased = leased;
        this.config = config;
        this.nodes = nodes;
        this.opener = opener;
        this.repair = repair;
        this.timer = timer;
        this.workers = workers;
    }

    CompletableFuture<ReadValues> read(
            OpenChunk chunk, SectorRun run, List<NodeId> avoid, Reopener reopener) {
        var read = new RunRead(chunk, run, avoid, reopener);
        read.attempt();
        return read.result;
    }

    /**
     * One read, which plans and runs rounds until it has a result or its deadline has passed. Its
     * state is used only by its own chain of futures.
     */
    private final class RunRead {
        private final SectorRun run;
        private final List<NodeId> avoid;
        private final Reopener reopener;
        private final long deadlineNs;
        private final CompletableFuture<ReadValues> result = new CompletableFuture<>();
        private OpenChunk chunk;
        private long againMs = AGAIN_FIRST_MS;

        /**
         * Whether the read has paused since it last requested a fresh epoch, which it must do
         * before it requests another. The pauses keep growing, even if fresh epochs do not help.
         */
        private boolean hasPaused;

        /**
         * Whether another read of the chunk has just failed, so that this one gets a short timeout.
         */
        private boolean isShort;

        /**
         * Whether to read sector by sector, because each replica has a bad sector in the run, but
         * perhaps not the same one.
         */
        private boolean isBySector;

        RunRead(OpenChunk chunk, SectorRun run, List<NodeId> avoid, Reopener reopener) {
            this.chunk = chunk;
            this.run = run;
            this.avoid = avoid;
            this.reopener = reopener;
            this.deadlineNs = opener.deadlines().next();
        }

        private void attempt() {
            try {
                switch (plan()) {
                    case ReadPlan.Zeros() when chunk.isClosed() -> reopen();
                    case ReadPlan.Zeros() -> result.complete(empty());
                    case ReadPlan.Ask(var parts) when onlyAvoided(parts) -> {
                        repair.catchUp(chunk);
                        again("the replicas that have all of it are damaged");
                    }
                    case ReadPlan.Ask(var parts) -> ask(isBySector ? sectorsOf(parts) : parts);
                    case ReadPlan.Settle(var unsettled) -> settle(unsettled);
                    case ReadPlan.NoSource(var part) -> {
                        repair.catchUp(chunk);
                        reopenOrRetry(List.of(), "no replica has all of " + part);
                    }
                }
            } catch (RuntimeException e) {
                result.completeExceptionally(e);
            }
        }

        /**
         * Waits for writes in flight. A write that is no longer being sent is settled by ending its
         * epoch.
         */
        private void settle(List<StampRun> unsettled) {
            reopenOrRetry(unsettled, "writes of " + unsettled.getFirst().run() + " are in doubt");
        }

        private void reopenOrRetry(List<StampRun> unsettled, String why) {
            if (hasPaused && chunk.needsFreshEpoch(unsettled)) {
                LOG.info("{} gets a fresh epoch: {}", chunk.id(), why);
                chunk.endEpoch();
                hasPaused = false;
                reopen();
            } else {
                again(why);
            }
        }

        /**
         * Whether a part can only come from a replica to avoid, while another replica can still
         * catch up.
         */
        private boolean onlyAvoided(List<ReadPlan.RunPart> parts) {
            if (avoid.isEmpty() || againMs >= AGAIN_MAX_MS) {
                return false;
            }
            OpenChunk now = chunk;
            synchronized (now) {
                return !now.session().behind().isEmpty()
                        && parts.stream().anyMatch(part -> avoid.containsAll(part.sources()));
            }
        }

        private ReadValues empty() {
            return new ReadValues(
                    chunk.grant().set().nodes().getFirst(), List.of(), () -> {}, false);
        }

        private ReadPlan plan() {
            OpenChunk now = chunk;
            synchronized (now) {
                return now.session().readPlan(run);
            }
        }

        private static List<ReadPlan.RunPart> sectorsOf(List<ReadPlan.RunPart> parts) {
            return parts.stream()
                    .flatMap(
                            part ->
                                    IntStream.range(part.run().first(), part.run().end())
                                            .mapToObj(
                                                    sector ->
                                                            new ReadPlan.RunPart(
                                                                    new SectorRun(sector, 1),
                                                                    part.sources())))
                    .toList();
        }

        private void ask(List<ReadPlan.RunPart> parts) {
            var drivers = new ArrayList<RoundDriver<?>>();
            var outcomes = new ArrayList<CompletableFuture<ReadOutcome>>();
            OpenChunk now = chunk;
            for (ReadPlan.RunPart part : parts) {
                var round =
                        new ReadRound(
                                chunk.session(),
                                part.run(),
                                sources(part),
                                firstAsked(),
                                () -> leased.test(now),
                                times());
                var driver = new RoundDriver<>(chunk, round);
                drivers.add(driver);
                outcomes.add(opener.rounds().timed(RoundStatistics.Kind.READ, driver.start()));
            }
            var _ =
                    CompletableFuture.allOf(outcomes.toArray(CompletableFuture[]::new))
                            .whenComplete((_, thrown) -> onOutcomes(drivers, outcomes, thrown));
        }

        /**
         * Chooses how many replicas to ask first. If any node is suspect, all are asked, because
         * its replies to the probes show when it has recovered.
         */
        private ReadRound.FirstAsked firstAsked() {
            return chunk.grant().set().nodes().stream().anyMatch(nodes::isSuspect)
                    ? ReadRound.FirstAsked.ALL
                    : ReadRound.FirstAsked.FEWEST;
        }

        private RoundTimes times() {
            isShort = chunk.isMajorityLost();
            return isShort
                    ? opener.times(config.hedgeMs(), 2 * config.hedgeMs())
                    : opener.times(config.hedgeMs());
        }

        /**
         * Replicas for this part. One with a known bad sector is used only if no other replica has
         * the data: otherwise its bad bytes could arrive before the good ones of a slower replica.
         */
        private List<NodeId> sources(ReadPlan.RunPart part) {
            var good = new ArrayList<>(part.sources());
            good.removeAll(avoid);
            int turn = (int) (chunk.id().value() + part.run().first() / TURN_SECTORS);
            return nodes.order(good.isEmpty() ? part.sources() : good, turn);
        }

        private void onOutcomes(
                List<RoundDriver<?>> drivers,
                List<CompletableFuture<ReadOutcome>> outcomes,
                @Nullable Throwable thrown) {
            boolean answered = false;
            try {
                if (thrown != null) {
                    result.completeExceptionally(Futures.cause(thrown));
                    return;
                }
                answered = accept(drivers, outcomes.stream().map(CompletableFuture::join).toList());
            } catch (RuntimeException e) {
                LOG.error("a read of {} failed: a bug", chunk.id(), e);
                result.completeExceptionally(e);
            } finally {
                if (!answered) {
                    drivers.forEach(RoundDriver::release);
                }
            }
        }

        /** Returns whether the caller got the values. */
        private boolean accept(List<RoundDriver<?>> drivers, List<ReadOutcome> outcomes) {
            if (chunk.isClosed()) {
                reopen();
                return false;
            }
            var values = new ArrayList<ValueRun>();
            NodeId source = chunk.grant().set().nodes().getFirst();
            for (ReadOutcome outcome : outcomes) {
                switch (outcome) {
                    case ReadOutcome.Answered(var part, var from, var damaged) -> {
                        source = from;
                        values.addAll(part);
                        onDamaged(damaged);
                    }
                    case ReadOutcome.Written _ ->
                            throw new IllegalStateException("timestamps in place of bytes");
                    case ReadOutcome.InDoubt(var unsettled) -> {
                        settle(unsettled);
                        return false;
                    }
                    case ReadOutcome.NoSource(var damaged) -> {
                        onNoSource(damaged);
                        return false;
                    }
                    case StaleEpoch _ -> {
                        reopen();
                        return false;
                    }
                    case QuorumLost(var unresponsive)
                            when !isShort && opener.waitsOn(chunk, deadlineNs) -> {
                        again("no majority; " + nodes.whyNoMajority(unresponsive));
                        return false;
                    }
                    case QuorumLost(var unresponsive) -> {
                        chunk.onMajorityLost();
                        fail("no majority; " + nodes.whyNoMajority(unresponsive));
                        return false;
                    }
                }
            }
            return result.complete(
                    new ReadValues(
                            source, values, () -> drivers.forEach(RoundDriver::release), false));
        }

        /**
         * Handles a round in which no replica could supply the data. The read fails at once if all
         * replicas have lost a sector, because no repair can restore it.
         */
        private void onNoSource(List<NodeId> damaged) {
            boolean isAtAll = damaged.containsAll(chunk.grant().set().nodes());
            if (isAtAll && (isBySector || damaged.size() == 1)) {
                fail("a sector is damaged on all replicas; see `keelfs fsck`");
                return;
            }
            isBySector |= isAtAll;
            onDamaged(damaged);
            repair.catchUp(chunk);
            if (!damaged.isEmpty() && opener.isAttemptOver(deadlineNs)) {
                fail("no replica can read it");
            } else {
                again("no replica can read it");
            }
        }

        private void onDamaged(List<NodeId> damaged) {
            repair.onDamaged(chunk, run, damaged, () -> read(chunk, run, damaged, reopener));
        }

        private void again(String why) {
            if (opener.deadlines().isOver(deadlineNs)) {
                fail(why);
                return;
            }
            hasPaused = true;
            var _ =
                    timer.schedule(
                            () -> workers.execute(this::attempt), againMs, TimeUnit.MILLISECONDS);
            againMs = Math.min(AGAIN_MAX_MS, 2 * againMs);
        }

        private void reopen() {
            if (opener.deadlines().isOver(deadlineNs)) {
                fail("its epoch passes again and again");
                return;
            }
            var _ =
                    reopener.reopen(chunk)
                            .thenAccept(this::onReopened)
                            .exceptionally(
                                    thrown -> {
                                        result.completeExceptionally(Futures.cause(thrown));
                                        return null;
                                    });
        }

        private void onReopened(ChunkIo.LookupResult opened) {
            OpenChunk next = chunk.requireSamePack(opened).chunk();
            // A copy has the key of its origin, and began with its bytes.
            if (next != null && next.keyId() == chunk.keyId()) {
                chunk = next;
                attempt();
            } else {
                fail("it was replaced while it was read");
            }
        }

        private void fail(String why) {
            String what = chunk.id() + " " + run + " cannot be read: " + why;
            nodes.warn(what);
            result.completeExceptionally(new FsException(Errno.EIO, what));
        }
    }
}
