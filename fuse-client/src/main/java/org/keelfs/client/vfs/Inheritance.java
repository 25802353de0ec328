package org.keelfs.client.vfs;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.Gatherers;
import org.keelfs.client.api.Job;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.client.inode.OpenFilePins;
import org.keelfs.client.inode.UnlinkGrace;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.lock.LockedInodes;
import org.keelfs.client.restart.Fact.ListingEnd;
import org.keelfs.client.restart.Fact.LostLock;
import org.keelfs.client.restart.Fact.OpenHandle;
import org.keelfs.client.restart.Fact.QueuedChange;
import org.keelfs.client.restart.Fact.ServingProcess;
import org.keelfs.client.restart.Fact.UnsavedWrite;
import org.keelfs.client.restart.Fact.WriteError;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.RestartProto.InodeInUse;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;
import org.keelfs.wire.proto.RestartProto.SeenName;

/**
 * The steps with which a process takes over the open files, locks and jobs of the previous process
 * of its mount (docs/design/restart.md). They run before it serves any request.
 */
public final class Inheritance {
    private final VfsParts parts;
    private final LockedInodes locks;
    private final Resumption resumption;
    private final Handles handles;
    private final Jobs jobs;
    private final UnlinkGrace grace;
    private final OpenFilePins pins;
    private final Conflicts conflicts;

    Inheritance(
            Resumption resumption,
            Handles handles,
            Jobs jobs,
            UnlinkGrace grace,
            OpenFilePins pins,
            Conflicts conflicts) {
        this.parts = resumption.parts();
        this.locks = resumption.locks();
        this.resumption = resumption;
        this.handles = handles;
        this.jobs = jobs;
        this.grace = grace;
        this.pins = pins;
        this.conflicts = conflicts;
    }

    /** Takes over what does not depend on the session, and returns the job for each recorded ID. */
    private IntFunction<Job> restore(Facts facts, ServingProcess self) {
        handles.followPredecessors(self.predecessors());
        if (self.crashes() > 0) {
            parts.leases().onCrashInherited();
        }
        IntFunction<Job> jobOf = jobs.inherit(facts, inode -> () -> hasUnreportedError(inode));
        facts.of(OpenHandle.class).forEach(open -> reopen(open, jobOf.apply(open.job())));
        facts.of(ListingEnd.class)
                .forEach(end -> handles.beginStream(end.handle(), end.position()));
        facts.of(LostLock.class).forEach(lock -> locks.markLost(lock.handle()));
        for (WriteError error : facts.of(WriteError.class).toList()) {
            try (FileState state = parts.access().lock(error.inode())) {
                state.errors.inherit(error);
            }
        }
        return jobOf;
    }

    private boolean hasUnreportedError(InodeId inode) {
        return parts.states().ifPresent(inode) instanceof FileState state
                && state.errors.hasUnreported();
    }

    private void reopen(OpenHandle open, Job job) {
        try (FileState state = parts.access().lock(open.inode())) {
            if (handles.file(open.handle()) == null) {
                var handle =
                        new FileHandle(
                                open.inode(), job, open.flags(), open.cached(), open.errorsSeen());
                state.onOpen(handle);
                handles.put(open.handle(), handle);
            }
        }
    }

    /**
     * Takes over from a process that has saved everything and released its session. Never waits for
     * a server.
     */
    public void afterRestart(Facts facts, ServingProcess self, ReleasedSession released) {
        locks.inherit(released, restore(facts, self));
        released.getInodesList().forEach(this::inherit);
        released.getRemovedList()
                .forEach(last -> parts.cache().sawRemoved(AttributesCodec.decode(last)));
        for (SeenName seen : released.getNamesList()) {
            parts.cache()
                    .sawAt(
                            new InodeId(seen.getInode()),
                            new InodeId(seen.getParent()),
                            Name.of(seen.getName().toByteArray()));
        }
        conflicts.inherit(released);
    }

    private void inherit(InodeInUse described) {
        var inode = new InodeId(described.getInode());
        if (!inode.isInSnapshot()) {
            grace.keepPinned(inode);
        }
        try (FileState state = parts.access().lock(inode)) {
            state.inherit(described);
        }
        if (described.hasAttributes()) {
            parts.cache()
                    .learn(
                            new CachedInode(
                                    AttributesCodec.decode(described.getAttributes()), null, null));
        }
        parts.leases().inherit(described.getLease());
    }

    /**
     * Takes over from a process that has crashed, and treats its unsaved changes like those of an
     * evicted session (rule 3 of docs/design/suspension.md). Never waits for a server.
     *
     * @return the remaining steps, which concern the locks and the mapped pages
     */
    public CrashRecovery afterCrash(Facts facts, ServingProcess self) {
        IntFunction<Job> jobOf = restore(facts, self);
        Map<InodeId, Long> damaged = new LinkedHashMap<>();
        for (QueuedChange change : facts.of(QueuedChange.class).toList()) {
            damaged.merge(change.inode(), change.parent(), Math::max);
            jobs.onCommandLost(jobOf.apply(change.job()));
        }
        List<UnsavedWrite> writes = facts.of(UnsavedWrite.class).toList();
        writes.forEach(write -> damaged.merge(write.inode(), write.parent(), Math::max));
        damaged.keySet().forEach(parts.states()::onLost);
        for (UnsavedWrite write : writes) {
            InodeId inode = write.inode();
            jobs.onDataLost(
                    jobOf.apply(write.job()),
                    write.thread(),
                    inode,
                    () -> hasUnreportedError(inode));
        }
        return new CrashRecovery(resumption, handles, jobs, facts, jobOf, damaged);
    }

    /**
     * Pins all open files in the current session, so that those without a name outlive the session
     * that has pinned them so far. Waits for the server.
     */
    public void pinOpenFiles() {
        List<FileState> open =
                parts.states().all().stream().filter(state -> state.handles.isOpen()).toList();
        open.forEach(state -> state.handles.onSessionLost());
        open.stream()
                .map(state -> state.inode)
                .gather(Gatherers.windowFixed(UnlinkGrace.BATCH_MAX))
                .forEach(pins::pinIfOpen);
    }
}
