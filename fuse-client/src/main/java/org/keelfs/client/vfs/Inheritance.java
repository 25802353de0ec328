package org.keelfs.client.vfs;

import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.client.api.Job;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.inode.UnlinkGrace;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.kernel.KernelNames;
import org.keelfs.client.meta.NamespaceClient;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.client.restart.Receipts;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.KeptLease;
import org.keelfs.wire.proto.MetadataProto.KeptPin;
import org.keelfs.wire.proto.MetadataProto.TakeOverReply;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The steps with which a process takes over the files, locks and jobs of the previous process of
 * its mount (docs/design/restart.md). Confined to the thread that takes the mount over.
 */
public final class Inheritance {
    private static final Logger LOG = LoggerFactory.getLogger(Inheritance.class);

    /**
     * How long recalls wait for the resent requests, some of which may already have their reply.
     */
    private static final Duration RESENT_MAX = Duration.ofSeconds(2);

    private static final Duration POLL = Duration.ofMillis(10);

    private final VfsParts parts;
    private final Resumption resumption;
    private final Handles handles;
    private final Jobs jobs;
    private final UnlinkGrace grace;
    private final KernelNames kernelNames;
    private final DirectOperations direct;
    private final NamespaceClient server;
    private final LostFiles lostFiles;
    private final DirectoryLocks directoryLocks;

    private final Map<InodeId, Fact.PendingFile> pending = new HashMap<>();

    /** The inodes that need their WRITE lease. On the others, this process continues with READ. */
    private final Set<InodeId> inUse = new LinkedHashSet<>();

    private List<InodeId> deleting = List.of();
    private Runnable awaitCommands = () -> {};

    Inheritance(
            Resumption resumption,
            Handles handles,
            Jobs jobs,
            UnlinkGrace grace,
            KernelNames kernelNames,
            DirectOperations direct,
            NamespaceClient server,
            LostFiles lostFiles,
            DirectoryLocks directoryLocks) {
        this.directoryLocks = directoryLocks;
        this.lostFiles = lostFiles;
        this.parts = resumption.parts();
        this.resumption = resumption;
        this.handles = handles;
        this.jobs = jobs;
        this.grace = grace;
        this.kernelNames = kernelNames;
        this.direct = direct;
        this.server = server;
    }

    /**
     * Rebuilds the state of the previous process, whose dirty pages are in the cache. Never waits.
     */
    public void restore(Facts facts, Fact.ServingProcess self, Receipts receipts) {
        resumption.returns().postponeRecalls();
        if (self.crashes() > 0) {
            parts.leases().onCrashInherited();
        }
        receipts.inherit(facts);
        IntFunction<Job> jobOf = jobs.inherit(facts, inode -> () -> hasUnreportedError(inode));
        handles.continueAt(self.firstNumber());
        facts.of(Fact.OpenHandle.class)
                .filter(open -> (open.flags() & OpenFlags.INTERNAL) == 0)
                .forEach(open -> reopen(open, jobOf.apply(open.job())));
        facts.of(Fact.ListingEnd.class)
                .forEach(end -> handles.beginStream(end.handle(), end.position()));
        facts.of(Fact.WriteError.class)
                .forEach(error -> change(error.inode(), state -> state.errors.inherit(error)));
        facts.of(Fact.Removed.class)
                .forEach(
                        last ->
                                parts.cache()
                                        .sawRemoved(AttributesCodec.decode(last.attributes())));
        resumption
                .locks()
                .inherit(
                        facts,
                        self.firstNumber(),
                        handle ->
                                handles.file(handle) instanceof FileHandle file ? file.inode : null,
                        jobOf);
        directoryLocks.inherit(facts);
        facts.of(Fact.Bound.class).forEach(parts.binds()::add);
        parts.writers().inherit(facts, jobOf);
        facts.of(Fact.LastKnown.class).forEach(known -> lostFiles.expect(known.file()));
        deleting = facts.of(Fact.Deleting.class).map(Fact.Deleting::inode).toList();
        deleting.forEach(parts.states()::beginDeleting);
        restoreLeases(facts);
        facts.of(Fact.StalePages.class)
                .forEach(
                        stale ->
                                change(
                                        stale.inode(),
                                        state -> {
                                            if (state.handles.isOpen()) {
                                                state.pages.areInherited = true;
                                                state.beginStalePages();
                                            }
                                        }));
        awaitCommands = parts.writer().inherit(facts, jobOf, resumption.lost(), receipts);
    }

    /** Takes over what only serves messages, from a process that has ended on purpose. */
    public void restore(ReleasedSession released) {
        released.getNamesList().forEach(parts.cache()::sawAt);
        resumption.lost().conflicts().inherit(released);
    }

    private void change(InodeId inode, Consumer<FileState> step) {
        try (FileState state = parts.access().lock(inode)) {
            step.accept(state);
        }
    }

    private boolean hasUnreportedError(InodeId inode) {
        return parts.states().ifPresent(inode) instanceof FileState state
                && state.errors.hasUnreported();
    }

    private void reopen(Fact.OpenHandle open, Job job) {
        var handle =
                new FileHandle(open.inode(), job, open.flags(), open.cached(), open.errorsSeen());
        try (FileState state = parts.access().lock(open.inode())) {
            state.onOpen(handle);
            state.pages.areInherited |= handle.isWritable() || !handle.cached;
        }
        handles.put(open.handle(), handle);
        inUse.add(open.inode());
    }

    private void restoreLeases(Facts facts) {
        facts.of(Fact.PendingFile.class).forEach(file -> pending.put(file.inode(), file));
        Set<InodeId> written = changedFiles();
        inUse.addAll(written);
        facts.of(Fact.Queued.class)
                .flatMap(queued -> queued.command().getTouchedList().stream())
                .forEach(inode -> inUse.add(new InodeId(inode)));
        for (Fact.Lease lease : facts.of(Fact.Lease.class).toList()) {
            if (lease.mode().covers(LeaseMode.READ)) {
                parts.leases()
                        .inherit(
                                lease.inode(),
                                inUse.contains(lease.inode()) ? lease.mode() : LeaseMode.READ,
                                lease.generation());
            }
        }
        handles.writable().map(handle -> handle.inode).filter(this::isOwned).forEach(written::add);
        written.forEach(
                inode ->
                        change(
                                inode,
                                state ->
                                        state.inherit(
                                                pending.get(inode), parts.data().dirtyEnd(inode))));
    }

    private Set<InodeId> changedFiles() {
        Set<InodeId> files = new LinkedHashSet<>(parts.data().dirtyInodes());
        files.addAll(pending.keySet());
        return files;
    }

    private boolean isOwned(InodeId inode) {
        return parts.leases().holds(inode, LeaseMode.WRITE);
    }

    /** Completes the losses that the previous process had begun to handle. Never waits. */
    public void completeLosses() {
        changedFiles().stream()
                .filter(inode -> !isOwned(inode))
                .forEach(inode -> resumption.lost().loseLease(inode, false));
    }

    /** Takes over the directory entries in the kernel. Never waits. */
    public void restoreNames(Facts facts) {
        // The access time options of a bind mount go by names, which only lookups tell.
        boolean needsLookups = parts.binds().hasAtimeOptions();
        kernelNames.inherit(
                facts,
                server.session().leaseTerm().toNanos(),
                inode -> !needsLookups && parts.leases().holds(inode, LeaseMode.READ));
    }

    /**
     * Settles the commands of the previous process, and learns from the server what they have made
     * of its files. May be repeated after a failure.
     */
    public void settle() {
        awaitCommands.run();
        List<InodeId> owned = inUse.stream().filter(this::isOwned).toList();
        for (List<InodeId> some :
                owned.stream()
                        .gather(Gatherers.windowFixed(MessageLimits.TAKEN_OVER_MAX))
                        .toList()) {
            TakeOverReply reply = server.takeOver(some, false);
            for (int i = 0; i < some.size(); i++) {
                settle(some.get(i), reply.getLeases(i));
            }
        }
        for (KeptPin pin : server.takeOver(List.of(), true).getPinsList()) {
            var inode = new InodeId(pin.getInode());
            grace.keepPinned(inode);
            change(inode, state -> state.inheritPin(pin.getUnnamedBytes()));
        }
        deleting.forEach(parts.states()::endDeleting);
    }

    private void settle(InodeId inode, KeptLease kept) {
        if (kept.getGone()
                && !(parts.states().ifPresent(inode) instanceof FileState state
                        && state.handles.isOpen())) {
            parts.pins().forgetGone(inode);
            return;
        }
        if (kept.getLease().getMode() == MetadataProto.LeaseMode.WRITE && isOwned(inode)) {
            Attributes attributes = AttributesCodec.decode(kept.getInode());
            parts.cache().learn(new CachedInode(attributes, null, null));
            if (attributes.isRegular()) {
                change(inode, state -> own(state, attributes, kept));
            }
            if (isOwned(inode)) {
                return;
            }
        }
        resumption.lost().loseLease(inode, false);
    }

    /** Data beyond the size is from a write or a truncation that was in progress. */
    private void own(FileState state, Attributes attributes, KeptLease kept) {
        state.inherit(pending.get(state.inode), attributes, kept.getLease());
        long dirtyEnd = parts.data().dirtyEnd(state.inode);
        if (state.ownedOrNull() instanceof OwnedFile file && dirtyEnd > file.size()) {
            file.mayHold(dirtyEnd);
            parts.data().truncate(state.inode, dirtyEnd, file.size());
        }
        resumption.writeBacks().note(state.inode);
    }

    /** Begins the steps that continue while the mount serves requests. Never waits. */
    public void begin(Facts facts, Receipts receipts) {
        Map<FileState, List<Job>> closed = new LinkedHashMap<>();
        for (InodeId inode : changedFiles()) {
            if (parts.states().ifPresent(inode) instanceof FileState state
                    && !state.handles.isOpenForWriting()) {
                closed.put(
                        state,
                        parts.writers().of(inode).stream().map(FileWriters.Writes::job).toList());
            }
        }
        parts.closed().inherit(closed);
        resumption.locks().onTakenOver();
        dropPages(facts);
        // A write under DIRECT changes the file's version only with a later report.
        var reports =
                facts.of(Fact.Lease.class)
                        .filter(lease -> lease.mode() == LeaseMode.DIRECT)
                        .map(
                                lease ->
                                        CompletableFuture.runAsync(
                                                () -> report(lease.inode()), parts.waiters()))
                        .toList();
        parts.waiters()
                .execute(
                        () -> {
                            // Another mount must not see a write half done, and then change what is
                            // written again.
                            long beganNs = System.nanoTime();
                            while ((receipts.awaitsRequests()
                                            || !reports.stream()
                                                    .allMatch(CompletableFuture::isDone))
                                    && System.nanoTime() - beganNs < RESENT_MAX.toNanos()) {
                                Poll.pause(POLL);
                            }
                            resumption.returns().endPostponing();
                        });
    }

    private void report(InodeId file) {
        try {
            direct.report(file, 0);
        } catch (FsException e) {
            LOG.warn("{}: its modification time may be too old: {}", file, e.getMessage());
        }
    }

    /** The kernel keeps the pages that only readers use, if they have a lease. */
    private void dropPages(Facts facts) {
        Set<InodeId> stale =
                facts.of(Fact.StalePages.class)
                        .map(Fact.StalePages::inode)
                        .collect(Collectors.toSet());
        facts.of(Fact.Lease.class)
                .filter(lease -> lease.mode() == LeaseMode.NONE)
                .forEach(lease -> resumption.lost().dropPages(lease.inode()));
        for (FileState state : parts.states().all()) {
            if (state.pages.areInherited) {
                resumption.lost().dropInheritedPages(state, stale.contains(state.inode));
            } else if (state.pages.mayExist()
                    && !parts.leases().holds(state.inode, LeaseMode.READ)) {
                resumption.lost().dropPages(state.inode);
            }
        }
    }
}
