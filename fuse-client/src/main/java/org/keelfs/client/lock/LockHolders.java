package org.keelfs.client.lock;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Job;
import org.keelfs.lock.LockOwner;

/**
 * The jobs that rely on the locks of one inode: those that hold a lock, and those that have
 * released one before their changes were saved. Guarded by the monitor of its {@link LockedInode}.
 */
final class LockHolders {
    /**
     * A job that has held locks of one owner without a gap since {@code sinceNs}, by {@link
     * System#nanoTime}.
     */
    record Holder(Job job, long sinceNs, boolean exclusive) {}

    private final Map<LockOwner, Holder> holders = new LinkedHashMap<>();
    private final List<ReleasedLock> released = new ArrayList<>();

    void onGranted(LockOwner owner, Job job, boolean exclusive, long sinceNs) {
        holders.merge(
                owner,
                new Holder(job, sinceNs, exclusive),
                (first, _) -> new Holder(first.job, first.sinceNs, first.exclusive || exclusive));
    }

    /**
     * Records that an owner releases or downgrades a lock.
     *
     * @param keepsSome whether it still holds another lock on this inode afterwards
     */
    void onRelease(LockOwner owner, boolean keepsSome) {
        Holder holder = keepsSome ? holders.get(owner) : holders.remove(owner);
        // Nothing tells the mount of a store into a mapped page.
        if (holder == null || !(holder.exclusive || holder.job.hasChangedSince(holder.sinceNs))) {
            return;
        }
        var lock =
                new ReleasedLock(
                        holder.job, holder.sinceNs, System.nanoTime(), holder.exclusive, false);
        for (int i = 0; i < released.size(); i++) {
            if (released.get(i).job().equals(holder.job) && !released.get(i).exposed()) {
                released.set(i, released.get(i).followedBy(lock));
                return;
            }
        }
        released.add(lock);
    }

    /** Takes over a lock that was released under the previous process. */
    void inherit(ReleasedLock lock) {
        released.add(lock);
    }

    @Nullable Holder holder(LockOwner owner) {
        return holders.get(owner);
    }

    /** Whether a job has held an exclusive lock since it began to lock the inode. */
    boolean hasExclusive() {
        return holders.values().stream().anyMatch(Holder::exclusive);
    }

    /** Returns the present holders, and forgets them. */
    Map<LockOwner, Holder> takeHolders() {
        var taken = new LinkedHashMap<>(holders);
        holders.clear();
        return taken;
    }

    /** The released locks whose changes are not known to be saved. */
    List<ReleasedLock> released() {
        return List.copyOf(released);
    }

    /** Whether no other host can have got one of the {@link #released} locks yet. */
    boolean guardsRelease() {
        return released.stream().anyMatch(lock -> !lock.exposed());
    }

    /** The changes under these locks are saved or discarded. */
    void forget(List<ReleasedLock> locks) {
        released.removeAll(locks);
    }

    /** Other hosts can get these locks from now on, although their changes are not saved. */
    void expose(List<ReleasedLock> locks) {
        released.replaceAll(lock -> locks.contains(lock) ? lock.asExposed() : lock);
    }
}
