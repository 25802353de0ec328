package org.keelfs.node.index;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.keelfs.base.Invariant;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.node.store.CommonRun;
import org.keelfs.node.store.FamilyIndex;
import org.keelfs.node.store.LogPosition;
import org.keelfs.node.store.LogRecord;
import org.keelfs.node.store.RunWords;
import org.keelfs.register.ReplicaState;

/**
 * The part of {@link ChunkIndex} that lets a chunk and its copy-on-write copies, together called a
 * family, share stored sectors (decision 0126). Each member has all its runs in its own entry, so
 * reads and writes need not know about families. The list of copies is kept only in memory, and is
 * rebuilt from the entries at each start.
 *
 * <p>Thread-safe. The lock order is the family first, then the stripes in order of their numbers.
 */
public final class ChunkFamilies implements FamilyIndex {
    /** Enough locks that a first write seldom waits for the compaction of another family. */
    private static final int LOCKS = 1_021;

    /** The sectors of the largest chunk. */
    private static final SectorRun WHOLE = new SectorRun(0, 16_384);

    private record Relative(long family, long chunk) {}

    private final ChunkIndex index;
    private final Object[] locks = Stream.generate(Object::new).limit(LOCKS).toArray();

    /** The chunks whose family has the id of another chunk. Changed under the chunk's lock. */
    private final NavigableSet<Relative> copies =
            new ConcurrentSkipListSet<>(
                    Comparator.comparingLong(Relative::family).thenComparingLong(Relative::chunk));

    private final NavigableSet<Long> unmerged = new ConcurrentSkipListSet<>();

    @GuardedBy("this")
    private Map<Integer, Long> sharedCounts = new HashMap<>();

    ChunkFamilies(ChunkIndex index) {
        this.index = index;
    }

    void onLoaded(ChunkEntry entry) {
        onApplied(entry, entry.chunk, false);
        if (entry.unmergedAt() != 0) {
            unmerged.add(entry.chunk);
        }
    }

    /**
     * Updates the family bookkeeping after a record has changed an entry.
     *
     * @param oldBytes whether the record brought data that another family member may have too
     */
    void onApplied(ChunkEntry entry, long familyBefore, boolean oldBytes) {
        long family = entry.family();
        if (family != familyBefore) {
            copies.remove(new Relative(familyBefore, entry.chunk));
            if (family != entry.chunk) {
                copies.add(new Relative(family, entry.chunk));
            }
        }
        if (oldBytes && familyAfter(family - 1) == family) {
            markUnmerged(entry);
        }
    }

    private void markUnmerged(ChunkEntry entry) {
        entry.setUnmergedAt(entry.position);
        unmerged.add(entry.chunk);
    }

    /**
     * Runs an action under the locks that {@link #share} needs. The origin's sectors stay live
     * while it runs.
     */
    public <T> T withLocks(ChunkId origin, ChunkId copy, Supplier<T> action) {
        boolean ordered =
                ChunkIndex.stripeNumber(origin.value()) < ChunkIndex.stripeNumber(copy.value());
        while (true) {
            long family = familyOf(origin.value());
            synchronized (lock(family)) {
                synchronized (index.lock(ordered ? origin : copy)) {
                    synchronized (index.lock(ordered ? copy : origin)) {
                        if (familyOf(origin.value()) == family) {
                            return action.get();
                        }
                    }
                }
            }
        }
    }

    /**
     * Replaces the contents of a copy by those of its origin, and returns the position of the
     * record. No stored sector is read or written. The caller is inside {@link #withLocks}.
     */
    public long share(ChunkId origin, ChunkId copy, ReplicaState state) {
        long family = familyOf(origin.value());
        Invariant.check(
                Thread.holdsLock(lock(family)) && Thread.holdsLock(index.lock(origin)),
                "sharing holds the locks of the family and the origin");
        long position =
                append(
                        LogRecord.ofRuns(
                                LogRecord.Kind.SHARE,
                                copy.value(),
                                state,
                                index.locations(origin, WHOLE)),
                        family);
        if (unmerged.contains(origin.value())) {
            markUnmerged(index.stripe(copy.value()).entry(copy.value()));
        }
        return position;
    }

    private long append(LogRecord record, long family) {
        long position = index.append(record, List.of(), family);
        countShared(record);
        return position;
    }

    private synchronized void countShared(LogRecord record) {
        for (int i = 0; i < record.runCount(); i++) {
            if (RunWords.hasBytes(record.runs(), i)) {
                sharedCounts.merge(
                        LogPosition.segment(RunWords.location(record.runs(), i)),
                        (long) RunWords.count(record.runs(), i),
                        Long::sum);
            }
        }
    }

    @Override
    public synchronized Map<Integer, Long> takeSharedCounts() {
        var taken = sharedCounts;
        sharedCounts = new HashMap<>();
        return taken;
    }

    @Override
    public Object lock(long family) {
        return locks[Math.floorMod(family, LOCKS)];
    }

    @Override
    public long familyOf(long chunk) {
        var stripe = index.stripe(chunk);
        synchronized (stripe) {
            return stripe.entry(chunk).family();
        }
    }

    @Override
    public LongStream members(long family) {
        return LongStream.concat(LongStream.of(family), ids(copiesOf(family)));
    }

    @Override
    public LongStream older(long family, long chunk) {
        var older = copiesOf(family).headSet(new Relative(family, chunk), false);
        return LongStream.concat(
                ids(older.descendingSet()),
                family < chunk ? LongStream.of(family) : LongStream.empty());
    }

    @Override
    public LongStream younger(long family, long chunk) {
        return ids(copiesOf(family).tailSet(new Relative(family, chunk), false));
    }

    private NavigableSet<Relative> copiesOf(long family) {
        return copies.subSet(
                new Relative(family, Long.MIN_VALUE),
                true,
                new Relative(family, Long.MAX_VALUE),
                true);
    }

    /**
     * Streams the chunk ids without querying the size of the set, because the set may change while
     * the stream runs.
     */
    private static LongStream ids(NavigableSet<Relative> relatives) {
        return StreamSupport.stream(
                        Spliterators.spliteratorUnknownSize(
                                relatives.iterator(), Spliterator.ORDERED),
                        false)
                .mapToLong(Relative::chunk);
    }

    @Override
    public long familyAfter(long family) {
        Relative next = copies.higher(new Relative(family, Long.MAX_VALUE));
        return next == null ? 0 : next.family();
    }

    @Override
    public long[] runs(long family, long chunk) {
        var stripe = index.stripe(chunk);
        synchronized (stripe) {
            var entry = stripe.peek(chunk);
            return entry.family() == family ? entry.runs.within(WHOLE) : new long[0];
        }
    }

    @Override
    public long[] runsIn(long family, long chunk, int segment, long pages) {
        var stripe = index.stripe(chunk);
        synchronized (stripe) {
            var entry = stripe.entry(chunk);
            return entry.family() == family ? entry.runsIn(segment, pages) : new long[0];
        }
    }

    /*
     * A member may get a later record before this one is applied to it, and its entry may reach
     * the disk in between. Replay therefore applies a MOVE regardless of the entry's position.
     * That is harmless, because a MOVE changes only sectors at its old locations, and no later
     * record assigns those locations to a chunk.
     */
    @Override
    public void relocate(long chunk, LogRecord move) {
        var stripe = index.stripe(chunk);
        synchronized (stripe) {
            var entry = stripe.entry(chunk);
            if (entry.family() == move.family()) {
                entry.relocate(move, index.live());
                stripe.onUsed(entry);
            }
        }
    }

    @Override
    public NavigableSet<Long> unmerged() {
        return Collections.unmodifiableNavigableSet(unmerged);
    }

    @Override
    public long unmergedAt(long chunk) {
        var stripe = index.stripe(chunk);
        synchronized (stripe) {
            return stripe.entry(chunk).unmergedAt();
        }
    }

    @Override
    public void merge(long family, long chunk, long unmergedAt, List<CommonRun> equal) {
        var stripe = index.stripe(chunk);
        synchronized (stripe) {
            var entry = stripe.entry(chunk);
            var moved = new WordList();
            long[] words = new long[RunWords.WORDS];
            for (CommonRun common : equal) {
                RunWords.set(
                        words,
                        0,
                        common.run().first(),
                        common.run().count(),
                        common.timestamp(),
                        false,
                        common.other());
                entry.runs.findMoved(words, 0, common.own(), moved);
            }
            long[] runs = moved.words();
            if (entry.state instanceof ReplicaState state
                    && entry.family() == family
                    && runs.length > 0) {
                long _ = append(LogRecord.ofRuns(LogRecord.Kind.MERGE, chunk, state, runs), family);
            }
            if (unmergedAt != 0 && entry.unmergedAt() == unmergedAt) {
                entry.setUnmergedAt(0);
            }
            if (entry.unmergedAt() == 0) {
                unmerged.remove(chunk);
            }
            stripe.onUsed(entry);
        }
    }
}
