package org.keelfs.node.store;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.keelfs.base.Plural;
import org.keelfs.buffer.BufferPool;
import org.keelfs.model.Payload;
import org.keelfs.register.NonVoting;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The storage engine of a node, which keeps sectors in an append-only log and finds them through an
 * index. The constructor runs crash recovery. An open store owns the log, the committer threads,
 * the index, and the maintenance thread that writes checkpoints and reclaims space. May be called
 * from any thread.
 */
public final class SectorStore implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SectorStore.class);

    /**
     * After this many appended bytes a writer checks the free space of the disk again, because
     * other processes write to the disk too, for example the other nodes of a cluster on a single
     * host. A small multiple of this number is still below the reserve.
     */
    private static final long LOOK_BYTES = 16 << 20;

    private final StoreFiles files;
    private final SectorIndex index;
    private final StoreOptions options;
    private final SegmentLog log;
    private final GroupCommit commit;
    private final Compactor compactor;
    private final SectorMerger merger;
    private final SpaceCensus census;
    private final Consumer<Throwable> onFatal;
    private final CountDownLatch maintenanceEnded = new CountDownLatch(1);

    private final CountDownLatch stopped = new CountDownLatch(1);

    private final long recoveredPosition;
    private volatile StoreIdentity identity;

    /** The value of appended bytes at which the disk will be full, as of the last check. */
    private volatile long fullAtBytes;

    /** Appended bytes at the last check of the disk. */
    private volatile long lookedAtBytes;

    private volatile long totalBytes;
    private long checkpointAtNs = System.nanoTime();
    private long checkpointBytes;
    private long checkpointPosition;

    /**
     * Opens the store: increments its start counter, recovers the log and begins a new segment.
     *
     * @param index opened on the same store; closed with it
     * @param pool memory for moving sectors
     * @param threads starts the committer and maintenance threads
     * @param onFatal called when the store has failed
     */
    public SectorStore(
            StoreFiles files,
            SectorIndex index,
            StoreOptions options,
            BufferPool pool,
            StoreThreads threads,
            Consumer<Throwable> onFatal)
            throws IOException {
        this.files = files;
        this.index = index;
        this.options = options;
        this.onFatal = onFatal;
        this.identity = StoreIdentity.start(files);
        Map<Integer, Long> live = new HashMap<>();
        LiveBytes counter =
                (location, sectors) ->
                        live.merge(LogPosition.segment(location), (long) sectors, Long::sum);
        index.load(counter);
        var recovery =
                new Recovery(
                        files,
                        identity.logSeed(),
                        index.checkpointPosition(),
                        index.checkpointPosition());
        var outcome = recovery.run(index::replay);
        this.log =
                new SegmentLog(
                        files,
                        new OpenSegments(files, OpenSegments.OPEN_MAX),
                        identity.logSeed(),
                        options.segmentBytes(),
                        outcome.end(),
                        outcome.nextSegment());
        this.recoveredPosition = outcome.end();
        boolean missing = adoptSegments(live);
        this.commit =
                new GroupCommit(log, outcome.end(), options.inFlightBytesMax(), threads, onFatal);
        index.start(commit, log::addLive);
        for (var bad : outcome.badSectors()) {
            long chunk = bad.record().chunk();
            LOG.warn(
                    "sector {} of chunk {} is damaged in the log at {}",
                    bad.sector(),
                    Long.toUnsignedString(chunk),
                    LogPosition.describe(bad.location()));
            index.families()
                    .members(bad.record().family())
                    .forEach(
                            member -> {
                                var _ = index.markDamaged(member, bad.sector(), 1, bad.location());
                            });
        }
        this.compactor = new Compactor(files, log, commit, index, identity.logSeed(), pool);
        this.merger = new SectorMerger(log, commit, index);
        this.census = new SpaceCensus(log, commit, index.families());
        checkDiskSpace();
        // The identity is written first. It must say that chunks may be missing before any chunk
        // looks as if it never existed.
        identity = identity.recovered(files, outcome.end(), outcome.damaged() || missing);
        try {
            if (outcome.damaged() || missing) {
                index.markAllDamaged();
            }
            checkpoint();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while the store was opened", e);
        }
        LOG.info(
                "store open: {} replayed, {}",
                Plural.of(outcome.records(), "record"),
                Plural.of(log.segments().size(), "segment"));
        index.setNonVoting(identity.nonVoting());
        threads.start("store-maintenance", this::maintain);
    }

    /** Adds the files of the log. Returns true when a file with live sectors is missing. */
    private boolean adoptSegments(Map<Integer, Long> live) throws IOException {
        for (var name : files.list()) {
            int number = Segment.number(name);
            if (number >= 0) {
                log.adopt(number);
            }
        }
        boolean missing = false;
        for (var counted : live.entrySet()) {
            if (log.segment(counted.getKey()) instanceof Segment segment) {
                segment.addReferencedBytes(counted.getValue() * Payload.STORED_SECTOR_BYTES);
            } else if (counted.getValue() != 0) {
                LOG.error(
                        "segment {} of the log is gone: acknowledged data is lost. The replicas"
                                + " of this store do not count until they are repaired (R12)",
                        Segment.name(counted.getKey()));
                missing = true;
            }
        }
        return missing;
    }

    public StoreIdentity identity() {
        return identity;
    }

    /**
     * Records that the metadata server has registered this start. The information is durable when
     * this returns, and the node serves no request before then.
     *
     * @param node number of this node
     * @param nonVoting the chunks for which this store has no vote (R12)
     * @param registration number of the registration
     */
    public void registered(int node, NonVoting nonVoting, long registration) throws IOException {
        identity = identity.registered(files, node, nonVoting, registration);
        index.setNonVoting(identity.nonVoting());
    }

    /** Position of the log's end when the store was opened. */
    long recoveredPosition() {
        return recoveredPosition;
    }

    /** End of the durable log, for the server's check that nothing is missing. */
    public long logEnd() {
        long found = identity.logEnd();
        return found < 0 ? commit.durablePosition() : found;
    }

    public SegmentLog log() {
        return log;
    }

    public GroupCommit commit() {
        return commit;
    }

    /**
     * Waits until there is buffer space for a record of this size. The caller must not hold any
     * chunk's lock.
     */
    public void awaitCapacity(long bytes) throws InterruptedException {
        while (!commit.hasCapacity(bytes)) {
            commit.awaitDurable(commit.appendedPosition());
        }
        index.awaitCapacity();
    }

    /** Whether this many bytes of sectors can be stored without using the disk's reserve. */
    public boolean hasSpace(long bytes) {
        if (commit.appendedBytes() - lookedAtBytes >= LOOK_BYTES) {
            try {
                checkDiskSpace();
            } catch (IOException e) {
                LOG.warn(
                        "no sectors are accepted: the free space of the disk is unknown: {}", e, e);
                return false;
            }
        }
        return freeBytes() > bytes;
    }

    /**
     * Whether a SHARE record of this size may be stored. Because a copy cannot be read before its
     * SHARE is stored, the record may use the reserve, except for the part kept for compaction.
     *
     * @param needed whether the other replicas do not form a majority; the SHARE may then use most
     *     of the part kept for compaction too
     */
    public boolean hasSpaceToShare(long bytes, boolean needed) {
        long kept =
                needed
                        ? options.reserveBytes() / 32
                        : Math.min(options.reserveBytes() / 2, 2L * options.segmentBytes());
        return hasSpace(bytes) || fullAtBytes - commit.appendedBytes() - kept > bytes;
    }

    /** Bytes that can still be stored. */
    public long freeBytes() {
        return Math.max(0, fullAtBytes - commit.appendedBytes() - options.reserveBytes());
    }

    /** Bytes of all live sectors, with shared sectors counted approximately once. */
    public long liveBytes() {
        return log.segments().stream().mapToLong(Segment::liveBytes).sum();
    }

    /** Size of the disk. */
    public long totalBytes() {
        return totalBytes;
    }

    private void checkDiskSpace() throws IOException {
        // The order matters: bytes written concurrently may be counted twice, but are never
        // missed.
        long appended = commit.appendedBytes();
        long written = appended - commit.inFlightBytes();
        fullAtBytes = written + files.usableBytes();
        lookedAtBytes = appended;
        totalBytes = files.totalBytes();
    }

    private void maintain() {
        try {
            while (!awaitStop()) {
                maintainOnce();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (StoreFailedException e) {
            LOG.debug("maintenance ends with the store", e);
        } catch (IOException | RuntimeException e) {
            LOG.error("maintenance of the store failed; the store stops: {}", e, e);
            onFatal.accept(e);
        } finally {
            maintenanceEnded.countDown();
        }
    }

    /** One round of the maintenance thread. */
    void maintainOnce() throws IOException, InterruptedException {
        checkDiskSpace();
        if (compact() || checkpointDue()) {
            checkpoint();
        }
    }

    /** Compacts. Returns true when a checkpoint can now free space. */
    private boolean compact() throws IOException, InterruptedException {
        try {
            merger.run();
            census.step();
            return compactor.run(freeBytes() < 4L * options.segmentBytes());
        } catch (SegmentUnavailableException e) {
            LOG.warn("no compaction at the moment: {}", e.getMessage());
            return false;
        }
    }

    private boolean awaitStop() throws InterruptedException {
        return stopped.await(options.maintenanceMs(), TimeUnit.MILLISECONDS);
    }

    private boolean checkpointDue() {
        if (commit.appendedPosition() == checkpointPosition) {
            return false;
        }
        long idleNs = System.nanoTime() - checkpointAtNs;
        return commit.byteCount() - checkpointBytes >= options.checkpointBytes()
                || idleNs >= TimeUnit.MILLISECONDS.toNanos(options.checkpointMs());
    }

    /**
     * Writes a checkpoint, then deletes the segments that were dead before it. Called on the
     * maintenance thread, or before that thread starts.
     */
    private void checkpoint() throws IOException, InterruptedException {
        var dead = compactor.deadSegments();
        long bytes = commit.byteCount();
        checkpointPosition = index.checkpoint();
        checkpointBytes = bytes;
        checkpointAtNs = System.nanoTime();
        compactor.delete(dead, checkpointPosition);
    }

    /**
     * Makes everything durable, writes a checkpoint and stops the threads. After a failure it only
     * closes files.
     */
    @Override
    public void close() throws IOException {
        stopped.countDown();
        try {
            maintenanceEnded.await();
            if (!commit.isFailed()) {
                checkpoint();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            commit.close();
            log.close();
            index.close();
        }
    }
}
