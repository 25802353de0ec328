package org.keelfs.client.vfs;

import java.util.List;
import java.util.Set;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Job;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.lease.LeaseReturns;
import org.keelfs.client.lock.LockedChanges;
import org.keelfs.client.lock.ReleasedLock;
import org.keelfs.client.meta.CarriedReturn;
import org.keelfs.client.namespace.QueuedCommand;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Replay;
import org.keelfs.namespace.WriteBackCommand;

/**
 * Finds the changes that a job has made while holding a file lock, in mapped pages, the write
 * buffer and the command queue, so that they can be stored before the lock is released, or
 * discarded if it is lost.
 */
record ChangesUnderLocks(
        VfsParts parts,
        WriteBacks writeBacks,
        MappedPages pages,
        Jobs jobs,
        LostChanges lost,
        LeaseReturns returns)
        implements LockedChanges {
    /** Maximum number of small files whose layouts are requested in one call. */
    private static final int TOGETHER_MAX = 512;

    @Override
    public List<InodeId> unsaved(ReleasedLock lock) {
        // A page moves into the write buffer, and a pending size into the command queue, so they
        // must be examined in this order.
        List<InodeId> mapped = mappedUnder(lock).stream().map(state -> state.inode).toList();
        Set<InodeId> written = Set.copyOf(writtenUnder(lock));
        List<InodeId> dirty = written.stream().filter(parts.writers()::hasDirtyData).toList();
        Stream<InodeId> queued =
                parts.writer().queued().stream()
                        .filter(each -> Replay.isChange(each.command()))
                        .filter(
                                each ->
                                        each.command() instanceof WriteBackCommand writeBack
                                                ? written.contains(writeBack.inode())
                                                : lock.covers(
                                                        each.job(), each.sinceNs(), each.sinceNs()))
                        .flatMap(QueuedCommand::written);
        return Stream.of(mapped.stream(), dirty.stream(), queued).flatMap(each -> each).toList();
    }

    /** The files whose pages may have stores from before the release. That needs WRITE. */
    private List<FileState> mappedUnder(ReleasedLock lock) {
        if (!lock.exclusive()) {
            return List.of();
        }
        return lost.mappedBy(lock.job()).stream()
                .filter(state -> state.ownedOrNull() != null)
                .filter(state -> lock.untilNs() - state.pages.storedUntilNs() > 0)
                .toList();
    }

    @Override
    public void storeMappedPagesLater(ReleasedLock lock) {
        mappedUnder(lock).forEach(pages::storeLater);
    }

    private List<InodeId> writtenUnder(ReleasedLock lock) {
        return parts.writers()
                .filesWith(writes -> lock.covers(writes.job(), writes.firstNs(), writes.lastNs()));
    }

    @Override
    public void store(ReleasedLock lock) {
        mappedUnder(lock).forEach(pages::store);
        List<InodeId> files =
                writtenUnder(lock).stream().filter(parts.writers()::hasDirtyData).toList();
        if (files.size() > 1) {
            files.stream()
                    .gather(Gatherers.windowFixed(TOGETHER_MAX))
                    .forEach(some -> parts.data().flushTogether(some).join());
        }
        for (InodeId file : files) {
            writeBacks.store(file);
            writeBacks.send(file);
        }
        parts.writer().drain();
    }

    @Override
    public @Nullable CarriedReturn passLeaseOn(InodeId inode) {
        return parts.writers().hasDirtyData(inode) ? null : returns.giveBackContended(inode);
    }

    @Override
    public void stop(Job job, long handle) {
        jobs.onLockLost(job, handle);
    }

    @Override
    public void discard(Job job, long sinceNs) {
        lost.discard(job, sinceNs);
    }
}
