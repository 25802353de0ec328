package org.keelfs.client.vfs;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.keelfs.client.api.Job;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.lock.RecordedLocks;
import org.keelfs.client.restart.Fact.HeldLock;
import org.keelfs.client.restart.Fact.LostLock;
import org.keelfs.client.restart.Fact.OpenHandle;
import org.keelfs.client.restart.Fact.QueuedChange;
import org.keelfs.client.restart.Fact.RecentLock;
import org.keelfs.client.restart.Fact.StalePages;
import org.keelfs.client.restart.Fact.UnsavedWrite;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.wire.LockCodec;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.Estate;
import org.keelfs.wire.proto.MetadataProto.EstateLocks;
import org.keelfs.wire.proto.MetadataProto.InheritedLease;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;

/**
 * Keeps the file locks and the modified mapped pages of applications when the process of their
 * mount has crashed (docs/design/restart.md). Both are safe to keep only if no other host can have
 * used the file in between, so the metadata server passes the locks and the WRITE leases directly
 * from the old session to the new one. Confined to the thread that takes the mount over.
 */
public final class CrashRecovery {
    private final VfsParts parts;
    private final Resumption resumption;
    private final Jobs jobs;
    private final IntFunction<Job> jobOf;
    private final Map<InodeId, Long> damaged;
    private final List<FileState> open;

    /** The locks that may continue, if the server still has them. */
    private final List<RecordedLocks> claimed = new ArrayList<>();

    /** The files whose modified pages may be written back, if the server still has their lease. */
    private final List<InodeId> written = new ArrayList<>();

    /**
     * Gives up the locks that must not continue.
     *
     * @param damaged the inodes that have lost changes, each with its directory or with 0
     */
    CrashRecovery(
            Resumption resumption,
            Handles handles,
            Jobs jobs,
            Facts facts,
            IntFunction<Job> jobOf,
            Map<InodeId, Long> damaged) {
        this.parts = resumption.parts();
        this.resumption = resumption;
        this.jobs = jobs;
        this.jobOf = jobOf;
        this.damaged = damaged;
        this.open = parts.states().all().stream().filter(state -> state.handles.isOpen()).toList();
        Set<InodeId> doubtful = new HashSet<>(damaged.keySet());
        facts.of(StalePages.class).forEach(stale -> doubtful.add(stale.inode()));
        for (FileState state : open) {
            if (state.handles.isOpenForWriting() && !doubtful.contains(state.inode)) {
                (written.size() < MessageLimits.ESTATE_FILES_MAX ? written : doubtful)
                        .add(state.inode);
            }
        }

        Predicate<RecordedLocks> mustEnd = mustEnd(facts, doubtful);
        long bytes = 0;
        for (RecordedLocks locks :
                RecordedLocks.of(
                        facts,
                        handle ->
                                handles.file(handle) instanceof FileHandle file
                                        ? file.inode
                                        : null)) {
            bytes += claim(locks).getSerializedSize();
            if (mustEnd.test(locks)
                    || claimed.size() == MessageLimits.ESTATE_FILES_MAX
                    || bytes > MessageLimits.ESTATE_LOCK_BYTES_MAX) {
                lose(locks);
            } else {
                claimed.add(locks);
            }
        }
    }

    /**
     * Returns a test of whether a holder of a file's locks may be relying on a lost change. A lock
     * can protect any file, so that is the case if its job has made such a change, has the changed
     * file open, or has got the lock from such a job. An idle SQLite connection, for example, would
     * otherwise continue a log from which the last transactions of another process are missing.
     *
     * @param doubtful the inodes that have lost changes, or may be about to lose mapped pages
     */
    private Predicate<RecordedLocks> mustEnd(Facts facts, Set<InodeId> doubtful) {
        List<Job> affected =
                Stream.of(
                                facts.of(UnsavedWrite.class).map(UnsavedWrite::job),
                                facts.of(QueuedChange.class).map(QueuedChange::job),
                                facts.of(OpenHandle.class)
                                        .filter(handle -> doubtful.contains(handle.inode()))
                                        .map(OpenHandle::job))
                        .flatMap(ids -> ids)
                        .distinct()
                        .map(jobOf::apply)
                        .toList();
        Set<Long> lost = facts.of(LostLock.class).map(LostLock::handle).collect(Collectors.toSet());
        IntPredicate isAffected =
                id -> affected.stream().anyMatch(job -> job.isWithin(jobOf.apply(id)));
        Set<InodeId> releasedEarly =
                facts.of(RecentLock.class)
                        .filter(lock -> isAffected.test(lock.job()))
                        .map(RecentLock::inode)
                        .collect(Collectors.toSet());
        return locks ->
                doubtful.contains(locks.inode())
                        || releasedEarly.contains(locks.inode())
                        || locks.holders().stream()
                                .anyMatch(
                                        holder ->
                                                lost.contains(holder.handle())
                                                        || isAffected.test(holder.job()));
    }

    private static EstateLocks claim(RecordedLocks locks) {
        return EstateLocks.newBuilder()
                .setInode(locks.inode().value())
                .setHeld(LockCodec.set(locks.ranges(), false))
                .build();
    }

    private void lose(RecordedLocks locks) {
        for (HeldLock holder : locks.holders()) {
            resumption.locks().markLost(holder.handle());
            jobs.onLockLost(jobOf.apply(holder.job()), holder.handle());
        }
        damaged.putIfAbsent(locks.inode(), 0L);
    }

    /** What the new session should get from the old one. */
    public Estate estate() {
        var estate = Estate.newBuilder();
        claimed.forEach(locks -> estate.addLocks(claim(locks)));
        written.forEach(inode -> estate.addWritten(inode.value()));
        return estate.build();
    }

    /**
     * Takes over what the server has passed on, and stops the jobs whose locks it has not. Runs
     * before the new session is used. Never waits.
     */
    public void inherit(OpenSessionReply opened) {
        var session = new SessionId(opened.getSession());
        Set<Long> kept = Set.copyOf(opened.getInherited().getLockedList());
        for (RecordedLocks locks : claimed) {
            if (kept.contains(locks.inode().value())) {
                resumption.locks().inherit(locks, session, jobOf);
            } else {
                lose(locks);
            }
        }
        Map<Long, InheritedLease> leases = new HashMap<>();
        opened.getInherited()
                .getLeasesList()
                .forEach(each -> leases.put(each.getLease().getInode(), each));
        for (FileState state : open) {
            if (leases.get(state.inode.value()) instanceof InheritedLease lease) {
                state.pages.areInherited = true;
                parts.reader().inherit(lease);
            } else {
                state.beginStalePages();
            }
        }
    }

    /** The inodes that have lost changes or locks, each with its directory or with 0. */
    public Map<InodeId, Long> damaged() {
        return damaged;
    }

    /**
     * Begins to drop the kernel's pages of all open files. Modified pages are written back if the
     * mount has inherited the file's WRITE lease, and are lost otherwise. Never waits.
     *
     * @param onLost receives each file that has lost a modified page, on another thread
     * @return a future that completes when all losses are known
     */
    public CompletableFuture<Void> dropPages(Consumer<InodeId> onLost) {
        return CompletableFuture.allOf(
                open.stream()
                        .map(state -> resumption.lost().dropInheritedPages(state, onLost))
                        .toArray(CompletableFuture<?>[]::new));
    }
}
