package org.keelfs.client.lock;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.restart.Fact.HeldLock;
import org.keelfs.client.restart.Fact.LockedRange;
import org.keelfs.client.restart.Fact.PendingLock;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.lock.InodeLocks;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * The file locks that applications held on one inode when the process of their mount crashed, as
 * the mount's record has them.
 *
 * @param recorded the locked ranges, each with the session that held it when it was recorded. The
 *     ranges of a call that was in progress may overlap.
 * @param pending the requests to which the server had not replied
 */
public record RecordedLocks(
        InodeId inode, List<HeldLock> holders, List<RangeLock> recorded, List<RangeLock> pending) {
    /**
     * Collects the locks of all inodes that have a holder.
     *
     * @param inodeOf gives the inode of a handle, or null if the handle was being closed
     */
    public static List<RecordedLocks> of(Facts facts, LongFunction<@Nullable InodeId> inodeOf) {
        Map<InodeId, RecordedLocks> all = new LinkedHashMap<>();
        for (HeldLock holder : facts.of(HeldLock.class).toList()) {
            if (inodeOf.apply(holder.handle()) instanceof InodeId inode) {
                all.computeIfAbsent(
                                inode,
                                _ ->
                                        new RecordedLocks(
                                                inode,
                                                new ArrayList<>(),
                                                new ArrayList<>(),
                                                new ArrayList<>()))
                        .holders
                        .add(holder);
            }
        }
        for (LockedRange range : facts.of(LockedRange.class).toList()) {
            // A range without a holder was being locked or released, and the kernel repeats that.
            if (all.get(range.inode()) instanceof RecordedLocks locks
                    && locks.holders.stream()
                            .anyMatch(holder -> holder.owner().equals(range.lock().owner()))) {
                locks.recorded.add(range.lock());
            }
        }
        for (PendingLock request : facts.of(PendingLock.class).toList()) {
            if (all.get(request.inode()) instanceof RecordedLocks locks) {
                locks.pending.add(request.lock());
            }
        }
        return all.values().stream().filter(locks -> !locks.ranges().isEmpty()).toList();
    }

    /** The locks that applications can rely on, as those of one of the recorded sessions. */
    public List<RangeLock> ranges() {
        return ranges(holders.getFirst().owner().session());
    }

    /**
     * The locks that applications can rely on, as those of this session. A byte that was being
     * converted counts as shared until the kernel repeats the conversion.
     */
    List<RangeLock> ranges(SessionId session) {
        var merged = new InodeLocks();
        recorded.stream()
                .sorted(Comparator.comparing(RangeLock::exclusive).reversed())
                .forEach(lock -> merged.put(lock.in(session)));
        pending.forEach(lock -> merged.beginConversion(lock.in(session)));
        return merged.held();
    }
}
