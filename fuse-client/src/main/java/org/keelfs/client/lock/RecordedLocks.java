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
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.lock.InodeLocks;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * The file locks that applications held on one inode when the process of their mount crashed, as
 * the mount's record has them.
 *
 * @param recorded the locked ranges, in the sessions in which they were recorded. The ranges of a
 *     call that was in progress may overlap.
 */
public record RecordedLocks(InodeId inode, List<HeldLock> holders, List<RangeLock> recorded) {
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
                                _ -> new RecordedLocks(inode, new ArrayList<>(), new ArrayList<>()))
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
        return all.values().stream().filter(locks -> !locks.recorded.isEmpty()).toList();
    }

    /**
     * The locks as those of one session, without overlaps. Where a byte was being converted, it
     * counts as exclusive until the kernel repeats the conversion.
     */
    public List<RangeLock> ranges(SessionId session) {
        var merged = new InodeLocks();
        recorded.stream()
                .sorted(Comparator.comparing(RangeLock::exclusive))
                .forEach(lock -> merged.put(lock.in(session)));
        return merged.held();
    }
}
