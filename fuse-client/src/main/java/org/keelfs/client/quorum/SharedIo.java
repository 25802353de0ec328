package org.keelfs.client.quorum;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.PayloadSource;
import org.keelfs.register.QuorumLost;
import org.keelfs.register.ReadOutcome;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.SharedMapRound;
import org.keelfs.register.SharedReadRound;
import org.keelfs.register.SharedWriteRound;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;
import org.keelfs.register.WriteOutcome;

/**
 * Reads and writes encrypted sector runs of a file that several hosts use at the same time. Each
 * request runs as a quorum round (rule R8), which is retried until a majority of the replicas
 * replies, however long that takes. Callers should therefore be virtual threads. Calls throw {@link
 * FsException}, with EINTR if the thread is interrupted. Thread-safe.
 */
public final class SharedIo {
    /**
     * Safety factor for the limit on sectors encrypted under one epoch's key. No single host can
     * count these sectors, so each written sector ends the epoch with a small probability, on
     * average this many times earlier than the limit. The limit is then reached once in e^32
     * epochs.
     */
    private static final int EPOCH_MARGIN = 32;

    /** Pause before a retry, for attempts that fail immediately. */
    private static final long AGAIN_MS = 2;

    /** First delay between retries while another host seals or the server cannot respond. */
    private static final long PAUSE_FIRST_MS = 5;

    private static final long PAUSE_MAX_MS = 500;

    private final ChunkOpener opener;
    private final Supplier<SharedChunks> tables;
    private final QuorumConfig config;

    /** The receiver of a read. Its methods may run on an event loop. */
    public interface RunTarget {
        /** Returns whether the authentication tags of a value are valid. */
        boolean isAuthentic(OpenChunk chunk, ValueRun value);

        /** Receives part of the result. Sectors that no value covers are zeros. */
        void accept(OpenChunk chunk, ValueRun value);
    }

    SharedIo(ChunkOpener opener, Supplier<SharedChunks> tables) {
        this.opener = opener;
        this.tables = tables;
        this.config = opener.shared().config();
    }

    /** The result of {@link SharedChunks#tryOpen}, and the table that has it. */
    private record OpenedIn(SharedChunks table, LookupResult result) {}

    /** Opens a chunk. What a table reports after it has been replaced is ignored. */
    private OpenedIn open(long index, boolean writes) {
        SharedChunks table = tables.get();
        for (long pauseMs = PAUSE_FIRST_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
            SharedChunks asked = table;
            LookupResult result = null;
            FsException refusal = null;
            try {
                result = asked.tryOpen(index, writes);
                if (result == null) {
                    TimeUnit.MILLISECONDS.sleep(pauseMs);
                }
            } catch (FsException e) {
                refusal = e;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new FsException(Errno.EINTR, "interrupted while a chunk was opened", e);
            }
            table = tables.get();
            if (table.equals(asked) && refusal != null) {
                throw refusal;
            }
            if (table.equals(asked) && result != null) {
                return new OpenedIn(table, result);
            }
        }
    }

    /**
     * Returns the size of the device in bytes according to the metadata server, or 0 if the device
     * is no longer shared.
     */
    public CompletableFuture<Long> size() {
        return tables.get().size();
    }

    /**
     * Opens a chunk in advance, so that later I/O on it does not need the metadata server. This
     * does not copy a frozen chunk.
     *
     * @param creates whether to create the chunk if it is absent
     */
    public void prepare(long index, boolean creates) {
        if (open(index, false).result.equals(LookupResult.ABSENT) && creates) {
            var _ = open(index, true);
        }
    }

    /**
     * Reads a run of a chunk. Fails with EIO if all replicas that have a sector are damaged.
     *
     * @return the id of the erasure-coded chunk (pack) that holds the sectors not passed to the
     *     target, or 0 if there is none
     */
    public long read(long index, SectorRun run, RunTarget target) {
        while (true) {
            OpenedIn opened = open(index, false);
            OpenChunk chunk = opened.result.chunk();
            if (chunk == null || tryRead(opened.table, chunk, run, target)) {
                return opened.result.pack();
            }
        }
    }

    private boolean tryRead(SharedChunks chunks, OpenChunk chunk, SectorRun run, RunTarget target) {
        List<NodeId> order =
                chunk.nodes()
                        .order(chunk.grant().set().nodes(), ThreadLocalRandom.current().nextInt());
        var round =
                new SharedReadRound(
                        chunk.session(),
                        run,
                        order,
                        value -> target.isAuthentic(chunk, value),
                        times());
        var driver = new RoundDriver<>(chunk, round);
        try {
            switch (opener.rounds().timed(RoundStatistics.Kind.READ, driver.start()).join()) {
                case ReadOutcome.Answered answered -> {
                    answered.values().forEach(value -> target.accept(chunk, value));
                    return true;
                }
                case ReadOutcome.NoSource(var damaged) ->
                        throw new FsException(
                                Errno.EIO,
                                "%s %s is damaged at %s"
                                        .formatted(
                                                chunk.id(), run, chunk.nodes().describe(damaged)));
                case ReadOutcome other -> beforeRetry(chunks, chunk, other);
            }
            return false;
        } finally {
            driver.release();
        }
    }

    /** The runs of a range that may hold data, ascending. */
    public List<StampRun> data(long index, SectorRun range) {
        while (true) {
            OpenedIn opened = open(index, false);
            OpenChunk chunk = opened.result.chunk();
            if (opened.result.pack() != 0) {
                return List.of(new StampRun(range, Timestamp.ofPack(1), false));
            }
            if (chunk == null) {
                return List.of();
            }
            var round = new SharedMapRound(chunk.session(), range, times());
            ReadOutcome outcome = new RoundDriver<>(chunk, round).start().join();
            if (outcome instanceof ReadOutcome.Written(var stamps)) {
                return stamps;
            }
            beforeRetry(opened.table, chunk, outcome);
        }
    }

    /** Makes a run of a chunk a hole. */
    public void trim(long index, SectorRun run) {
        if (!open(index, false).result.equals(LookupResult.ABSENT)) {
            int _ = write(index, run, _ -> _ -> null);
        }
    }

    /**
     * Stores a run durably on a majority of the replicas. Fails with ENOSPC if no majority has free
     * space.
     *
     * @param sectors encrypts the data for a given chunk, once. The bytes must remain valid until
     *     this call returns
     * @return the change in the number of sectors with data. It is 0 for a chunk that overlays a
     *     pack, whose sectors the nodes take for holes
     */
    public int write(long index, SectorRun run, Function<OpenChunk, PayloadSource> sectors) {
        return write(index, run, sectors, null, 0);
    }

    /**
     * Like {@link #write(long, SectorRun, Function)}, but can complete the write of an earlier
     * process (R6).
     *
     * @param earlier the timestamp with which that process may have sent the run, or null
     * @param earlierKeyId the key id of the chunk at that time
     */
    public int write(
            long index,
            SectorRun run,
            Function<OpenChunk, PayloadSource> sectors,
            @Nullable Timestamp earlier,
            long earlierKeyId) {
        ValueRun sent = null;
        long keyId = earlierKeyId;
        while (true) {
            OpenedIn opened = open(index, true);
            OpenChunk chunk = Objects.requireNonNull(opened.result.chunk());
            if (sent == null && earlier != null) {
                sent = new ValueRun(run, earlier, sectors.apply(chunk).under(earlier));
            }
            if (sent != null && keyId != chunk.keyId()) {
                throw new FsException(Errno.EIO, "the chunk was replaced during a write");
            }
            var round =
                    sent == null
                            ? new SharedWriteRound(
                                    chunk.session(), run, sectors.apply(chunk), times())
                            : SharedWriteRound.repeating(chunk.session(), sent, times());
            // An interrupt must wait for the round, which uses the caller's bytes.
            WriteOutcome outcome =
                    opener.rounds()
                            .timed(
                                    RoundStatistics.Kind.WRITE,
                                    new RoundDriver<>(chunk, round).start())
                            .join();
            if (outcome instanceof WriteOutcome.Stored stored) {
                limitKey(opened.table, chunk, run);
                return chunk.pack() == 0 ? stored.allocatedDelta() : 0;
            }
            if (outcome instanceof WriteOutcome.NoSpace(var full)) {
                throw new FsException(
                        Errno.ENOSPC,
                        "no space for " + chunk.id() + " at " + chunk.nodes().describe(full));
            }
            sent = round.sent();
            keyId = chunk.keyId();
            beforeRetry(opened.table, chunk, outcome);
        }
    }

    private void limitKey(SharedChunks chunks, OpenChunk chunk, SectorRun run) {
        long mean = Math.max(1, config.epochSectorsMax() / EPOCH_MARGIN);
        if (ThreadLocalRandom.current().nextLong(mean) < run.count()) {
            chunks.endEpoch(chunk);
        }
    }

    /**
     * Returns the timeouts of a round. They are short so that a waiting call notices a newer epoch
     * or an interrupt.
     */
    private RoundTimes times() {
        return opener.times(config.hedgeMs(), config.attemptMs());
    }

    private void beforeRetry(SharedChunks chunks, OpenChunk chunk, Object outcome) {
        if (outcome instanceof QuorumLost(var unresponsive)) {
            chunks.warnOfNoMajority(chunk, unresponsive);
            // Unreachable replicas alone are no reason for a new epoch, because this host may be
            // the one that is cut off.
            if (chunk.hasReplicaBehind()) {
                chunks.endEpoch(chunk);
            }
        }
        try {
            TimeUnit.MILLISECONDS.sleep(AGAIN_MS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new FsException(Errno.EINTR, "interrupted while waiting for a majority", e);
        }
    }
}
