package org.keelfs.client.vfs;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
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
import org.keelfs.client.restart.Fact.StalePages;
import org.keelfs.client.restart.Fact.UnsavedWrite;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.wire.LockCodec;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.Estate;
import org.keelfs.wire.proto.MetadataProto.EstateLocks;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;

/**
 * Keeps the file locks and the modified mapped pages of applications when the process of their
 * mount has crashed (docs/design/restart.md). Both are safe to keep only if no other host can have
 * used the file in between, so the metadata server passes the locks and the WRITE leases directly
 * from the old session to the new one. Confined to the thread that takes the mount over.
 */
public final class CrashRecovery {
    /** Maximum number of leases in one ACQUIRE_LEASES. */
    private static final int TOGETHER_MAX = 512;

    private final VfsParts parts;
    private final Resumption resumption;
    private final Jobs jobs;
    private final IntFunction<Job> jobOf;
    private final Map<InodeId, Long> damaged;
    private final List<FileState> open;

    /** The locks that may continue, if the server still has them. */
    private final List<RecordedLocks> claimed = new ArrayList<>();

    /** The files whose modified pages may be written back, if the server still has their lease. */
    private final List<InodeId> written;

    private List<LeaseGrant> inheritedLeases = List.of();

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
        Set<InodeId> stale =
                facts.of(StalePages.class).map(StalePages::inode).collect(Collectors.toSet());
        this.written =
                open.stream()
                        .filter(state -> state.handles.isOpenForWriting())
                        .map(state -> state.inode)
                        .filter(inode -> !damaged.containsKey(inode) && !stale.contains(inode))
                        .limit(MessageLimits.ESTATE_FILES_MAX)
                        .toList();

        Predicate<HeldLock> mustStop = mustStop(facts);
        long bytes = 0;
        for (RecordedLocks locks :
                RecordedLocks.of(
                        facts,
                        handle ->
                                handles.file(handle) instanceof FileHandle file
                                        ? file.inode
                                        : null)) {
            bytes += claim(locks).getSerializedSize();
            if (damaged.containsKey(locks.inode())
                    || locks.holders().stream().anyMatch(mustStop)
                    || claimed.size() == MessageLimits.ESTATE_FILES_MAX
                    || bytes > MessageLimits.ESTATE_LOCK_BYTES_MAX) {
                lose(locks);
            } else {
                claimed.add(locks);
            }
        }
    }

    /**
     * Returns a test of whether a holder may be relying on a lost change. A lock can protect any
     * file, so that is the case if its job has made such a change, or has the changed file open. An
     * idle SQLite connection, for example, would otherwise continue a log from which the last
     * transactions of another process are missing.
     */
    private Predicate<HeldLock> mustStop(Facts facts) {
        List<Job> affected =
                Stream.of(
                                facts.of(UnsavedWrite.class).map(UnsavedWrite::job),
                                facts.of(QueuedChange.class).map(QueuedChange::job),
                                facts.of(OpenHandle.class)
                                        .filter(handle -> damaged.containsKey(handle.inode()))
                                        .map(OpenHandle::job))
                        .flatMap(ids -> ids)
                        .distinct()
                        .map(jobOf::apply)
                        .toList();
        Set<Long> lost = facts.of(LostLock.class).map(LostLock::handle).collect(Collectors.toSet());
        return holder ->
                lost.contains(holder.handle())
                        || affected.stream()
                                .anyMatch(job -> job.isWithin(jobOf.apply(holder.job())));
    }

    private static EstateLocks claim(RecordedLocks locks) {
        SessionId any = locks.holders().getFirst().owner().session();
        return EstateLocks.newBuilder()
                .setInode(locks.inode().value())
                .setHeld(LockCodec.set(locks.ranges(any), false))
                .build();
    }

    private void lose(RecordedLocks locks) {
        for (HeldLock holder : locks.holders()) {
            resumption.locks().markLost(holder.handle());
            jobs.onLockLost(jobOf.apply(holder.job()), holder.handle());
        }
        damaged.putIfAbsent(locks.inode(), 0L);
    }

    /** The sessions that hold the locks of {@link #estate}. There is rarely more than one. */
    public List<SessionId> lockSessions() {
        return claimed.stream()
                .flatMap(locks -> locks.holders().stream())
                .map(holder -> holder.owner().session())
                .distinct()
                .toList();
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
        inheritedLeases = opened.getInherited().getLeasesList();
        // If this process crashes too, its session's leases say nothing about the pages yet.
        open.forEach(FileState::beginStalePages);
    }

    /** The inodes that have lost changes or locks, each with its directory or with 0. */
    public Map<InodeId, Long> damaged() {
        return damaged;
    }

    /**
     * Begins to drop the kernel's pages of all open files. Modified pages are written back if the
     * mount has held the file's WRITE lease without a gap, and are lost otherwise. Waits for the
     * server, but not for the kernel.
     *
     * @param onLost receives each file that has lost a modified page, on another thread
     */
    public void dropPages(Consumer<InodeId> onLost) {
        Set<InodeId> valid = new HashSet<>();
        for (List<LeaseGrant> some :
                inheritedLeases.stream().gather(Gatherers.windowFixed(TOGETHER_MAX)).toList()) {
            parts.reader().acquireForWriting(some.stream().map(CrashRecovery::inodeOf).toList());
            // A recall may have come first, in which case the mount has returned the lease.
            some.stream().filter(this::isStillHeld).forEach(lease -> valid.add(inodeOf(lease)));
        }
        for (FileState state : open) {
            resumption.lost().dropInheritedPages(state, valid.contains(state.inode), onLost);
        }
    }

    private boolean isStillHeld(LeaseGrant inherited) {
        return parts.leases().describe(inodeOf(inherited)) instanceof LeaseGrant held
                && held.getGeneration() == inherited.getGeneration();
    }

    private static InodeId inodeOf(LeaseGrant lease) {
        return new InodeId(lease.getInode());
    }
}
