package org.keelfs.client.lock;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.Fact.HeldLock;
import org.keelfs.client.restart.Fact.LockedRange;
import org.keelfs.client.restart.Fact.PendingLock;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.lock.InodeLocks;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;

/**
 * The file locks of one inode, as the previous process of the mount has recorded them.
 *
 * @param recorded the locked ranges. Those of a call that was in progress may overlap
 * @param pending the requests to which the server had not replied
 */
record RecordedLocks(
        List<HeldLock> holders,
        List<RangeLock> recorded,
        List<RangeLock> pending,
        List<Fact.RecentLock> released) {
    private RecordedLocks() {
        this(new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    }

    /**
     * Collects the locks of all inodes on which the server may have any.
     *
     * @param inodeOf gives the inode of a handle, or null if the handle was being closed
     */
    static Map<InodeId, RecordedLocks> of(Facts facts, LongFunction<@Nullable InodeId> inodeOf) {
        Map<InodeId, RecordedLocks> all = new LinkedHashMap<>();
        Function<InodeId, RecordedLocks> of =
                inode -> all.computeIfAbsent(inode, _ -> new RecordedLocks());
        facts.of(Fact.LockedFile.class)
                .forEach(file -> all.putIfAbsent(file.inode(), new RecordedLocks()));
        for (HeldLock holder : facts.of(HeldLock.class).toList()) {
            if (inodeOf.apply(holder.handle()) instanceof InodeId inode) {
                of.apply(inode).holders.add(holder);
            }
        }
        facts.of(LockedRange.class)
                .forEach(range -> of.apply(range.inode()).recorded.add(range.lock()));
        facts.of(PendingLock.class)
                .forEach(request -> of.apply(request.inode()).pending.add(request.lock()));
        facts.of(Fact.RecentLock.class).forEach(lock -> of.apply(lock.inode()).released.add(lock));
        return all;
    }

    /**
     * The locks that applications can rely on. A range without a holder was being locked or
     * released, and a byte that was being converted counts as shared, until the kernel repeats that
     * request.
     */
    List<RangeLock> ranges() {
        Set<LockOwner> owners = holders.stream().map(HeldLock::owner).collect(Collectors.toSet());
        var merged = new InodeLocks();
        recorded.stream()
                .filter(lock -> owners.contains(lock.owner()))
                .sorted(Comparator.comparing(RangeLock::exclusive).reversed())
                .forEach(merged::put);
        pending.forEach(merged::beginConversion);
        return merged.held();
    }
}
