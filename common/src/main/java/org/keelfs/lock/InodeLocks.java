package org.keelfs.lock;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.SessionId;

/**
 * The granted and awaited file locks of one inode. The server keeps the locks of all sessions in
 * this structure, and a mount keeps its own. Confined to its owner.
 *
 * <p>As in Linux, only granted locks block a new one. Waiting requests do not, so readers can
 * starve a writer. A released range goes to the waiting requests in order of arrival.
 */
public final class InodeLocks {
    /* Ranges of each owner by their start, without overlaps. Neighbours of one type are merged. */
    private final Map<LockOwner, TreeMap<Long, RangeLock>> held = new LinkedHashMap<>();

    /** Requested locks by token, the longest wait first. */
    private final Map<Long, RangeLock> waiting = new LinkedHashMap<>();

    private final ObjIntConsumer<RangeLock> observer;

    /** The ranges that the change in progress has removed, until the observer is told. */
    private final List<RangeLock> removed = new ArrayList<>(0);

    private final LockSteps steps;
    private int rangeCount;

    public InodeLocks() {
        this((_, _) -> {});
    }

    /**
     * @param observer gets each added range with 1, and each removed range with -1. When a range is
     *     split or merged, it gets the new ranges first, so that a copy never lacks a locked byte.
     */
    public InodeLocks(ObjIntConsumer<RangeLock> observer) {
        this(observer, new LockSteps());
    }

    public InodeLocks(ObjIntConsumer<RangeLock> observer, LockSteps steps) {
        this.steps = steps;
        this.observer = observer;
    }

    private void add(TreeMap<Long, RangeLock> ranges, RangeLock range) {
        ranges.put(range.start(), range);
        rangeCount++;
        if (!removed.remove(range)) {
            observer.accept(range, 1);
        }
    }

    private void take(TreeMap<Long, RangeLock> ranges, long start) {
        removed.add(ranges.remove(start));
        rangeCount--;
    }

    private void endChange() {
        removed.forEach(range -> observer.accept(range, -1));
        removed.clear();
    }

    public int rangeCount() {
        return rangeCount;
    }

    public boolean isIdle() {
        return held.isEmpty() && waiting.isEmpty();
    }

    public boolean hasWaits() {
        return !waiting.isEmpty();
    }

    // ---- asking ----

    /**
     * Returns the first lock in the file that belongs to another owner and conflicts with this one,
     * or null.
     */
    public @Nullable RangeLock conflict(RangeLock wanted) {
        RangeLock first = null;
        for (TreeMap<Long, RangeLock> ranges : held.values()) {
            RangeLock found = firstConflict(ranges, wanted);
            if (found != null && (first == null || found.start() < first.start())) {
                first = found;
            }
        }
        return first;
    }

    /** Passes to the sink every owner whose locks conflict with this one. */
    public void forEachBlocker(RangeLock wanted, Consumer<LockOwner> sink) {
        for (Map.Entry<LockOwner, TreeMap<Long, RangeLock>> entry : held.entrySet()) {
            if (firstConflict(entry.getValue(), wanted) != null) {
                sink.accept(entry.getKey());
            }
        }
    }

    private @Nullable RangeLock firstConflict(TreeMap<Long, RangeLock> ranges, RangeLock wanted) {
        steps.take();
        LockOwner owner = ranges.firstEntry().getValue().owner();
        if (owner.kind() != wanted.owner().kind() || owner.equals(wanted.owner())) {
            return null;
        }
        Map.Entry<Long, RangeLock> at = ranges.floorEntry(wanted.start());
        if (at == null || at.getValue().end() < wanted.start()) {
            at = ranges.higherEntry(wanted.start());
        }
        while (at != null && at.getKey() <= wanted.end()) {
            steps.take();
            if (at.getValue().conflicts(wanted)) {
                return at.getValue();
            }
            at = ranges.higherEntry(at.getKey());
        }
        return null;
    }

    /** Whether the owner holds the whole range, in exactly this type. */
    public boolean holds(RangeLock wanted) {
        TreeMap<Long, RangeLock> ranges = held.get(wanted.owner());
        Map.Entry<Long, RangeLock> at = ranges == null ? null : ranges.floorEntry(wanted.start());
        // Adjacent ranges of one type are merged, so a single range must cover the requested one.
        return at != null
                && at.getValue().end() >= wanted.end()
                && at.getValue().exclusive() == wanted.exclusive();
    }

    /** Whether the owner holds the whole range, in this type or exclusively. */
    public boolean covers(RangeLock wanted) {
        if (wanted.exclusive() || holds(wanted)) {
            return holds(wanted);
        }
        long missing = wanted.end() - wanted.start();
        for (RangeLock part : held(wanted)) {
            missing -= part.end() - part.start() + 1;
        }
        return missing == -1;
    }

    /**
     * Removes what a request for this lock releases, whether it is granted or not: the old lock of
     * a flock(2) conversion, and the exclusiveness of a range that is to become shared.
     */
    public void beginConversion(RangeLock wanted) {
        if (wanted.owner().kind() == LockKind.FLOCK && !holds(wanted)) {
            remove(wanted.owner());
        } else if (!wanted.exclusive()) {
            for (RangeLock old : held(wanted)) {
                put(new RangeLock(old.owner(), false, old.start(), old.end(), old.process()));
            }
        }
    }

    /** Whether the owner of this range holds any byte of it. */
    public boolean holdsAny(RangeLock range) {
        TreeMap<Long, RangeLock> ranges = held.get(range.owner());
        Map.Entry<Long, RangeLock> at = ranges == null ? null : ranges.floorEntry(range.end());
        return at != null && at.getValue().end() >= range.start();
    }

    /** Whether an unlock of this range would cut one lock of its owner into two. */
    public boolean wouldSplit(RangeLock range) {
        TreeMap<Long, RangeLock> ranges = held.get(range.owner());
        Map.Entry<Long, RangeLock> at = ranges == null ? null : ranges.lowerEntry(range.start());
        return at != null && at.getValue().end() > range.end();
    }

    public boolean holdsAny(LockOwner owner) {
        return held.containsKey(owner);
    }

    /** The locks that the owner of this range holds in it, in order, cut to the range. */
    public List<RangeLock> held(RangeLock range) {
        List<RangeLock> found = new ArrayList<>();
        TreeMap<Long, RangeLock> ranges = held.get(range.owner());
        if (ranges != null) {
            long first = Objects.requireNonNullElse(ranges.floorKey(range.start()), range.start());
            for (RangeLock lock : ranges.subMap(first, true, range.end(), true).values()) {
                steps.take();
                if (lock.end() >= range.start()) {
                    found.add(
                            lock.from(Math.max(range.start(), lock.start()))
                                    .upTo(Math.min(range.end(), lock.end())));
                }
            }
        }
        return found;
    }

    public List<RangeLock> held(SessionId session) {
        List<RangeLock> found = new ArrayList<>();
        held.forEach(
                (owner, ranges) -> {
                    if (owner.session().equals(session)) {
                        found.addAll(ranges.values());
                    }
                });
        return found;
    }

    public List<RangeLock> held() {
        List<RangeLock> found = new ArrayList<>(rangeCount);
        held.values().forEach(ranges -> found.addAll(ranges.values()));
        return found;
    }

    /** Whether another session holds or awaits a lock here. */
    public boolean concernsOthersThan(SessionId session) {
        for (LockOwner owner : held.keySet()) {
            if (!owner.session().equals(session)) {
                return true;
            }
        }
        for (RangeLock lock : waiting.values()) {
            if (!lock.owner().session().equals(session)) {
                return true;
            }
        }
        return false;
    }

    // ---- changing held locks ----

    /** Adds a lock. It replaces the owner's locks on the same range. */
    public void put(RangeLock lock) {
        cut(lock);
        TreeMap<Long, RangeLock> ranges =
                held.computeIfAbsent(lock.owner(), _ -> new TreeMap<Long, RangeLock>());
        RangeLock merged = lock;
        Map.Entry<Long, RangeLock> before = ranges.lowerEntry(merged.start());
        if (before != null && joins(before.getValue(), merged)) {
            merged = merged.from(before.getKey());
            take(ranges, before.getKey());
        }
        Map.Entry<Long, RangeLock> after = ranges.higherEntry(merged.start());
        if (after != null && joins(merged, after.getValue())) {
            merged = merged.upTo(after.getValue().end());
            take(ranges, after.getKey());
        }
        add(ranges, merged);
        endChange();
    }

    private static boolean joins(RangeLock left, RangeLock right) {
        return left.exclusive() == right.exclusive()
                && left.end() != RangeLock.END_MAX
                && left.end() + 1 == right.start();
    }

    /** Removes what the owner of this range holds in it. */
    public void remove(RangeLock range) {
        cut(range);
        endChange();
    }

    private void cut(RangeLock range) {
        long start = range.start();
        long end = range.end();
        TreeMap<Long, RangeLock> ranges = held.get(range.owner());
        if (ranges == null) {
            return;
        }
        Map.Entry<Long, RangeLock> at = ranges.floorEntry(start);
        if (at == null || at.getValue().end() < start) {
            at = ranges.higherEntry(start);
        }
        while (at != null && at.getKey() <= end) {
            RangeLock old = at.getValue();
            take(ranges, old.start());
            if (old.start() < start) {
                add(ranges, old.upTo(start - 1));
            }
            if (old.end() > end) {
                add(ranges, old.from(end + 1));
            }
            at = ranges.higherEntry(old.start());
        }
        if (ranges.isEmpty()) {
            held.remove(range.owner());
        }
    }

    public void remove(LockOwner owner) {
        TreeMap<Long, RangeLock> ranges = held.remove(owner);
        if (ranges != null) {
            rangeCount -= ranges.size();
            ranges.values().forEach(range -> observer.accept(range, -1));
        }
    }

    /** Removes the locks and the waits of a session. The sink gets the tokens of the waits. */
    public void remove(SessionId session, Consumer<Long> waits) {
        for (LockOwner owner : List.copyOf(held.keySet())) {
            if (owner.session().equals(session)) {
                remove(owner);
            }
        }
        for (Map.Entry<Long, RangeLock> wait : List.copyOf(waiting.entrySet())) {
            if (wait.getValue().owner().session().equals(session)) {
                waiting.remove(wait.getKey());
                waits.accept(wait.getKey());
            }
        }
    }

    // ---- waiting ----

    /** Adds a request at the end of the wait queue, under an unused token. */
    public void await(long token, RangeLock wanted) {
        Invariant.check(waiting.put(token, wanted) == null, "a token of a wait is in use");
    }

    /** The lock that this wait is for, or null when the wait is over. */
    public @Nullable RangeLock waitFor(long token) {
        return waiting.get(token);
    }

    /** Removes a request from the wait queue. Returns whether it was there. */
    public boolean leave(long token) {
        return waiting.remove(token) != null;
    }

    /** Returns all requested locks by token, the longest wait first. */
    public Map<Long, RangeLock> waits() {
        return waiting;
    }

    /** A wait that got its lock. */
    public record Granted(long token, RangeLock lock) {}

    /**
     * Grants the first waiting request that conflicts with no held lock. The caller repeats this
     * until the result is null.
     */
    public @Nullable Granted grantNext() {
        for (Map.Entry<Long, RangeLock> wait : waiting.entrySet()) {
            if (!steps.areLeft()) {
                break;
            }
            if (conflict(wait.getValue()) == null) {
                var granted = new Granted(wait.getKey(), wait.getValue());
                waiting.remove(granted.token);
                put(granted.lock);
                return granted;
            }
        }
        return null;
    }

    /** Checks the invariants that hold between any two inputs. */
    public void invariants() {
        int count = 0;
        List<RangeLock> all = held();
        for (TreeMap<Long, RangeLock> ranges : held.values()) {
            Invariant.check(!ranges.isEmpty(), "an owner without locks");
            RangeLock last = null;
            for (RangeLock range : ranges.values()) {
                boolean apart = last == null || last.end() < range.start();
                Invariant.check(apart, "ranges of one owner overlap");
                Invariant.check(last == null || !joins(last, range), "ranges are not merged");
                last = range;
                count++;
            }
        }
        Invariant.check(count == rangeCount, "%d ranges counted as %d", count, rangeCount);
        for (RangeLock one : all) {
            Invariant.check(all.stream().noneMatch(one::conflicts), "conflicting locks are held");
        }
        for (RangeLock wanted : waiting.values()) {
            Invariant.check(conflict(wanted) != null, "a wait for a lock that is free");
        }
    }
}
