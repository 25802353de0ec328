package org.keelfs.node.index;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongConsumer;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.node.store.GroupCommit;
import org.keelfs.node.store.LiveBytes;
import org.keelfs.node.store.LogRecord;
import org.keelfs.node.store.RunWords;
import org.keelfs.node.store.SectorIndex;
import org.keelfs.register.Digest;
import org.keelfs.register.NonVoting;
import org.keelfs.register.PackName;
import org.keelfs.register.ReplicaRecord;
import org.keelfs.register.ReplicaState;
import org.keelfs.register.ReplicaTable;
import org.keelfs.register.StampRun;
import org.keelfs.register.ValueRun;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state of every chunk on this node, and the locations of its sectors in the log. {@link
 * org.keelfs.register.ReplicaRegister} works on this table. Recently used chunks are cached in
 * memory, up to a limit in bytes. RocksDB has all chunks as of the last checkpoint, and the log has
 * the changes since then.
 *
 * <p>Chunks are spread over lock stripes, and every operation on a chunk happens under the {@link
 * #lock} of its stripe. Appending a record and applying it to the index are one step, so each
 * chunk's records are applied in log order.
 */
public final class ChunkIndex implements SectorIndex, ReplicaTable {
    private static final Logger LOG = LoggerFactory.getLogger(ChunkIndex.class);

    /* A checkpoint notes the log's end P and then visits each stripe. It encodes the changed
     * entries under the stripe's lock, and writes them when the log is durable up to the last of
     * them. The entries stay in memory until then. So written entries may be newer than P: each
     * carries the position of its last record, and replay skips older records. P is written last.
     */

    /**
     * Enough stripes that event loops, the committer and a checkpoint seldom wait for each other.
     */
    private static final int STRIPES = 64;

    /** 2^64 divided by the golden ratio, for multiplicative hashing (Knuth, TAOCP 3, 6.4). */
    private static final long GOLDEN_RATIO = 0x9E3779B97F4A7C15L;

    /** Number of chunks fetched at a time when iterating over all of them. */
    private static final int PAGE = 4_096;

    /** A record with more runs than this is charged to the memory budget until it is durable. */
    private static final int UNCOUNTED_RUNS_MAX = 256;

    private final IndexFile file;
    private final IndexBudget budget;
    private final Runnable onLoading;
    private final ChunkStripe[] stripes = new ChunkStripe[STRIPES];
    private final ChunkFamilies families = new ChunkFamilies(this);
    private final LongAdder chunkCount = new LongAdder();
    private final LongAdder damagedSectors = new LongAdder();

    /** Chunks that lost log records. Usually none, but after damage to the log all of them. */
    private final ChunkSet damagedChunks = new ChunkSet();

    /** Chunks with damaged sectors. Usually empty too. */
    private final Set<Long> unreadableChunks = ConcurrentHashMap.newKeySet();

    private final LongAdder repairedSectors = new LongAdder();

    private @Nullable GroupCommit commit;
    private LiveBytes live = (_, _) -> {};

    // The node's floor: the epoch up to which requests for unknown chunks are refused. It is
    // raised under the lock of a deleted chunk, and read by any thread.
    private volatile long floor;
    private volatile long floorPosition;
    private final Object floorLock = new Object();
    private volatile NonVoting nonVoting = NonVoting.NONE;

    /**
     * Opens the table.
     *
     * @param memoryBytesMax the heap that the index may take; see {@link #hasCapacity}
     * @param cacheBytes block cache of RocksDB
     * @param onLoading runs now and then while {@link #load} makes progress
     */
    public ChunkIndex(Path directory, long memoryBytesMax, long cacheBytes, Runnable onLoading)
            throws IOException {
        this.onLoading = onLoading;
        this.file = new IndexFile(directory, cacheBytes);
        this.budget = new IndexBudget(memoryBytesMax, STRIPES);
        for (int i = 0; i < STRIPES; i++) {
            stripes[i] = new ChunkStripe(file, budget, this::durable);
        }
        this.floor = file.floor();
    }

    // ---- recovery ----

    @Override
    public long checkpointPosition() {
        return file.checkpointPosition();
    }

    @Override
    public void load(LiveBytes live) {
        this.live = live;
        var converted = new AtomicLong();
        file.forEach(
                (bytes, chunk) -> {
                    var entry = ChunkEntry.decode(file, chunk, bytes);
                    if (entry.dirty) {
                        file.write(
                                entry.takeChanges()); // A long map of format 8 has got its pages.
                        if (converted.getAndIncrement() == 0) {
                            LOG.info("Converting the index of format 8");
                        }
                    }
                    entry.countLive(live);
                    families.onLoaded(entry);
                    noteDamage(entry);
                    int damaged = entry.runs.damagedSectors();
                    if (damaged > 0) {
                        unreadableChunks.add(chunk);
                        damagedSectors.add(damaged);
                    }
                    chunkCount.add(isReplica(entry) ? 1 : 0);
                    if (chunkCount.sum() % PAGE == 1) {
                        onLoading.run();
                    }
                });
    }

    @Override
    public void replay(LogRecord record) {
        switch (record.kind()) {
            case COMMIT_MARK -> {}
            case MOVE ->
                    families.members(record.family())
                            .forEach(member -> families.relocate(member, record));
            case FLOOR -> raiseFloor(record.epoch(), record.position());
            default -> {
                var stripe = stripe(record.chunk());
                synchronized (stripe) {
                    var entry = stripe.enter(record.chunk());
                    if (record.position() > entry.position) {
                        apply(stripe, entry, record);
                    }
                }
            }
        }
    }

    @Override
    public void start(GroupCommit commit, LiveBytes live) {
        this.commit = commit;
        this.live = live;
    }

    @Override
    public void markAllDamaged() throws InterruptedException {
        for (long[] page = chunksFrom(0, PAGE); page.length > 0; page = pageAfter(page)) {
            Arrays.stream(page).mapToObj(ChunkId::new).forEach(this::markLost);
            // Records and their entries stay in memory until they are durable.
            commit().awaitDurable(commit().appendedPosition());
        }
    }

    private void markLost(ChunkId id) {
        synchronized (lock(id)) {
            var state = state(id);
            if (state != null && state.status() == ReplicaState.Status.LIVE) {
                var damaged =
                        new ReplicaState(
                                ReplicaState.Status.DAMAGED, state.promised(), 0, Digest.EMPTY);
                var _ = append(new ReplicaRecord.State(id, damaged));
            }
        }
    }

    @Override
    public void setNonVoting(NonVoting nonVoting) {
        this.nonVoting = nonVoting;
    }

    // ---- appending ----

    /**
     * The monitor of this chunk, which it shares with others: use it with {@code synchronized}.
     * Hold it briefly, and never while waiting.
     */
    public Object lock(ChunkId chunk) {
        return stripe(chunk.value());
    }

    /**
     * Appends a record of the register state machine to the log, and applies it to the index
     * immediately. The caller holds the chunk's lock. Retains each payload.
     */
    public long append(ReplicaRecord record) {
        return append(record, 0);
    }

    /**
     * Appends and applies a record, also passing the chunk's family as given by the metadata
     * server, or 0 if it gave none. The caller holds the chunk's lock.
     */
    public long append(ReplicaRecord record, long family) {
        return append(LogRecord.of(record), LogRecord.values(record), family);
    }

    long append(LogRecord record, List<ValueRun> values, long family) {
        if (record.kind() == LogRecord.Kind.FLOOR) {
            synchronized (floorLock) {
                long position = commit().append(record);
                raiseFloor(record.epoch(), position);
                return position;
            }
        }
        var stripe = stripe(record.chunk());
        Invariant.check(Thread.holdsLock(stripe), "appends hold the chunk's lock");
        var entry = stripe.enter(record.chunk());
        record.setFamily(entry.familyAfter(record, family));
        long position = commit().appendRetained(record, values);
        if (record.runCount() > UNCOUNTED_RUNS_MAX) {
            long bytes = (long) record.runs().length * Long.BYTES;
            budget.add(bytes);
            commit().afterCommit(position, () -> budget.add(-bytes));
        }
        apply(stripe, entry, record);
        return position;
    }

    @Override
    public ChunkFamilies families() {
        return families;
    }

    /**
     * Replaces a chunk with a tombstone that names the erasure-coded chunk (pack) which now has its
     * data, and returns the position of the record. The caller holds the chunk's lock.
     */
    public long entombForPack(ChunkId chunk, long epoch, PackName name) {
        ChunkEntry entry = entry(chunk);
        if (name.equals(entry.pack)) {
            return entry.position;
        }
        long promised = Math.max(epoch, entry.state == null ? 0 : entry.state.promised());
        return append(LogRecord.packed(chunk.value(), promised, name), List.of(), 0);
    }

    /** The pack that the tombstone of a chunk names, or null. The caller holds the chunk's lock. */
    public @Nullable PackName packOf(ChunkId chunk) {
        return entry(chunk).pack;
    }

    private void raiseFloor(long epoch, long position) {
        if (epoch > floor) {
            floorPosition = position;
            floor = epoch;
        }
    }

    private void apply(ChunkStripe stripe, ChunkEntry entry, LogRecord record) {
        boolean before = isReplica(entry);
        boolean unreadable = !unreadableChunks.isEmpty() && unreadableChunks.contains(entry.chunk);
        int damaged = unreadable ? entry.runs.damagedSectors() : 0;
        long family = entry.family();
        boolean oldBytes = entry.getsOldBytes(record) || (unreadable && record.sectorCount() > 0);
        entry.apply(record, live);
        families.onApplied(entry, family, oldBytes);
        noteDamage(entry);
        if (unreadable || record.mayBringLoss()) {
            noteUnreadable(entry, damaged);
        }
        if (before != isReplica(entry)) {
            chunkCount.add(before ? -1 : 1);
        }
        stripe.onUsed(entry);
    }

    private static boolean isReplica(ChunkEntry entry) {
        var state = entry.state;
        return state != null && state.status() != ReplicaState.Status.TOMBSTONE;
    }

    private void noteDamage(ChunkEntry entry) {
        var state = entry.state;
        if (state != null && state.status() == ReplicaState.Status.DAMAGED) {
            damagedChunks.add(entry.chunk);
        } else {
            damagedChunks.remove(entry.chunk);
        }
    }

    private void noteUnreadable(ChunkEntry entry, int damagedBefore) {
        int damaged = entry.runs.damagedSectors();
        (damaged > damagedBefore ? damagedSectors : repairedSectors)
                .add(Math.abs(damagedBefore - damaged));
        if (damaged == 0) {
            unreadableChunks.remove(entry.chunk);
        } else {
            unreadableChunks.add(entry.chunk);
        }
    }

    private GroupCommit commit() {
        var ready = commit;
        if (ready == null) {
            throw new IllegalStateException("appended to before recovery was over");
        }
        return ready;
    }

    // ---- what the state machine sees; the caller holds the chunk's lock ----

    @Override
    public @Nullable ReplicaState state(ChunkId chunk) {
        return entry(chunk).state;
    }

    @Override
    public long floor() {
        return floor;
    }

    @Override
    public NonVoting nonVoting() {
        return nonVoting;
    }

    @Override
    public List<StampRun> stamps(ChunkId chunk, SectorRun range) {
        return stamps(locations(chunk, range));
    }

    private static List<StampRun> stamps(long[] words) {
        var stamps = new ArrayList<StampRun>();
        for (int i = 0; i < words.length / RunWords.WORDS; i++) {
            addStamp(stamps, RunWords.first(words, i), RunWords.end(words, i), words, i);
        }
        return stamps;
    }

    /**
     * Appends a run to the list, merging it with an adjacent run that has the same timestamp but is
     * stored at another location.
     */
    private static void addStamp(List<StampRun> stamps, int first, int end, long[] words, int i) {
        var timestamp = RunWords.timestamp(words, i);
        boolean hole = RunWords.isHole(words, i);
        if (!stamps.isEmpty()) {
            var last = stamps.getLast();
            if (last.run().end() == first
                    && last.hole() == hole
                    && last.timestamp().equals(timestamp)) {
                var joined = SectorRun.between(last.run().first(), end);
                stamps.set(stamps.size() - 1, new StampRun(joined, timestamp, hole));
                return;
            }
        }
        stamps.add(new StampRun(SectorRun.between(first, end), timestamp, hole));
    }

    @Override
    public List<StampRun> staged(ChunkId chunk, long epoch) {
        return stamps(entry(chunk).staged(epoch));
    }

    @Override
    public long position(ChunkId chunk) {
        return entry(chunk).position;
    }

    @Override
    public long sealPosition(ChunkId chunk) {
        return entry(chunk).sealPosition;
    }

    @Override
    public boolean damaged(ChunkId chunk, SectorRun range) {
        return !damagedRuns(chunk, range).isEmpty();
    }

    @Override
    public long position(ChunkId chunk, SectorRun range) {
        long position = 0;
        long[] words = locations(chunk, range);
        for (int i = 0; i < words.length / RunWords.WORDS; i++) {
            // The log becomes durable in whole records. So one durable byte of a record is enough.
            position = Math.max(position, RunWords.location(words, i) + 1);
        }
        return position;
    }

    @Override
    public long floorPosition() {
        return floorPosition;
    }

    // ---- what drivers see ----

    /**
     * Runs of a range with their locations, cut to the range. The caller holds the chunk's lock.
     */
    public long[] locations(ChunkId chunk, SectorRun range) {
        var stripe = stripe(chunk.value());
        var entry = stripe.entry(chunk.value());
        long[] words = entry.runs.within(range);
        stripe.onUsed(entry);
        return words;
    }

    /** Sectors of a range whose bytes are lost here. The caller holds the chunk's lock. */
    public List<SectorRun> damagedRuns(ChunkId chunk, SectorRun range) {
        if (entry(chunk).runs.damagedSectors() == 0) {
            return List.of();
        }
        var damaged = new ArrayList<SectorRun>();
        long[] words = locations(chunk, range);
        for (int i = 0; i < words.length / RunWords.WORDS; i++) {
            if (RunWords.isDamaged(words, i)) {
                damaged.add(new SectorRun(RunWords.first(words, i), RunWords.count(words, i)));
            }
        }
        return damaged;
    }

    @Override
    public boolean markDamaged(long chunk, int first, int sectorCount, long location) {
        var stripe = stripe(chunk);
        synchronized (stripe) {
            var entry = stripe.entry(chunk);
            int before = entry.runs.damagedSectors();
            if (!entry.runs.markDamaged(first, sectorCount, location, live)) {
                stripe.onUsed(entry);
                return false;
            }
            entry.dirty = true;
            damagedSectors.add(entry.runs.damagedSectors() - before);
            unreadableChunks.add(chunk);
            stripe.onUsed(entry);
            return true;
        }
    }

    /** Number of chunks on this node, without tombstones. */
    public long chunkCount() {
        return chunkCount.sum();
    }

    /**
     * Returns the number of sectors found damaged since the node started, plus those that were
     * already damaged then.
     */
    public long damagedSectorCount() {
        return damagedSectors.sum();
    }

    /** Damaged sectors that got their bytes back, or were written or erased, since the start. */
    public long repairedSectorCount() {
        return repairedSectors.sum();
    }

    /**
     * Returns a random sample of the chunks with damaged sectors, so that successive calls return
     * different ones.
     */
    public List<Long> unreadableChunks(int max) {
        var chunks = new ArrayList<>(unreadableChunks);
        Collections.shuffle(chunks);
        return chunks.subList(0, Math.min(max, chunks.size()));
    }

    /** Some of the chunks that wait for an INSTALL of a later epoch (R12). */
    public List<Long> damagedChunks(int max) {
        return damagedChunks.first(max);
    }

    @Override
    public void forEachChunk(LongConsumer action) {
        for (long[] page = chunksFrom(0, PAGE); page.length > 0; page = pageAfter(page)) {
            Arrays.stream(page).forEach(action);
        }
    }

    private long[] pageAfter(long[] page) {
        return chunksFrom(page[page.length - 1] + 1, PAGE);
    }

    /**
     * Returns the chunks from this id on in ascending order, including tombstones. Fewer than
     * {@code limit} results mean that there are no more. Some of them may be deleted concurrently.
     */
    public long[] chunksFrom(long first, int limit) {
        var present = LongStream.builder();
        var deleted = new HashSet<Long>();
        // Scan memory first, so that an entry that is evicted concurrently is then found in the
        // table.
        for (var stripe : stripes) {
            stripe.forEachUnwritten(present, deleted::add);
        }
        return LongStream.concat(present.build(), file.chunksFrom(first, limit + deleted.size()))
                .filter(chunk -> chunk >= first && !deleted.contains(chunk))
                .sorted()
                .distinct()
                .limit(limit)
                .toArray();
    }

    // ---- memory ----

    /**
     * Whether the index is within its budget. Otherwise a request must {@link #awaitCapacity}
     * first.
     */
    public boolean hasCapacity() {
        return budget.hasCapacity();
    }

    @Override
    public void awaitCapacity() throws InterruptedException {
        while (!budget.hasCapacity()) {
            commit().awaitDurable(commit().appendedPosition());
            for (var stripe : stripes) {
                stripe.trim();
            }
            if (!budget.hasCapacity()) {
                TimeUnit.MILLISECONDS.sleep(1); // A checkpoint is writing the entries.
            }
        }
    }

    /** Heap that the index takes now, bytes. */
    public long memoryBytes() {
        return budget.bytes();
    }

    /** The limit of {@link #memoryBytes}. Each running operation may exceed it by one chunk. */
    public long memoryBytesMax() {
        return budget.limit();
    }

    ChunkStripe stripe(long chunk) {
        return stripes[stripeNumber(chunk)];
    }

    LiveBytes live() {
        return live;
    }

    static int stripeNumber(long chunk) {
        // The low bits of the number choose the bucket in the stripe's hash map. If they chose the
        // stripe too, its chunks would share a few buckets.
        return (int) Math.unsignedMultiplyHigh(chunk * GOLDEN_RATIO, STRIPES);
    }

    private ChunkEntry entry(ChunkId chunk) {
        return stripe(chunk.value()).entry(chunk.value());
    }

    /** During recovery all replayed records are durable. */
    private long durable() {
        var ready = commit;
        return ready == null ? Long.MAX_VALUE : ready.durablePosition();
    }

    // ---- checkpoints ----

    @Override
    public long checkpoint() throws InterruptedException {
        long position = commit().appendedPosition();
        long floorNow;
        synchronized (floorLock) {
            floorNow = floor;
        }
        for (var stripe : stripes) {
            flush(stripe);
        }
        // Wait for the log, because the checkpoint could otherwise cover records that a crash
        // would lose.
        commit().awaitDurable(commit().appendedPosition());
        file.checkpoint(position, floorNow);
        return position;
    }

    private void flush(ChunkStripe stripe) throws InterruptedException {
        var flush = stripe.beginFlush();
        if (!flush.changes().isEmpty()) {
            commit().awaitDurable(flush.position());
            file.write(flush.changes());
            stripe.endFlush(flush);
        }
    }

    /** Checks the invariants of every chunk in memory. */
    public void invariants() {
        for (var stripe : stripes) {
            stripe.invariants();
        }
    }

    @Override
    public void close() {
        file.close();
    }
}
