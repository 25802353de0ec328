package org.keelfs.client.inode;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.LockOrder;
import org.keelfs.base.Plural;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Job;
import org.keelfs.client.data.FileData;
import org.keelfs.client.lease.AwaitedUse;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.SectorCount;
import org.keelfs.namespace.WriteBackCommand;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes back the size and times of modified files to the metadata server. This happens when the
 * flusher has stored a file's data, at fsync(2), and before a lease is returned, and always after
 * the data. A size never covers bytes that have not been stored, because those bytes could still be
 * lost and would then read as zeros.
 */
public final class WriteBacks {
    private static final Logger LOG = LoggerFactory.getLogger(WriteBacks.class);

    /** Maximum number of commands in one submission. The server accepts up to 1,024. */
    private static final int BATCH_MAX = 512;

    private final NamespaceWriter writer;
    private final FileData data;
    private final FileStates states;
    private final InodeAccess access;
    private final Pins pins;
    private final SectorRecounts recounts;

    /**
     * Only every fifth call of {@link #sendSettled} sends access times, so that a file that is read
     * continuously costs one command every five seconds.
     */
    private static final int ACCESS_CALLS = 5;

    private final ConcurrentHashMap.KeySetView<InodeId, Boolean> pendingChanges =
            ConcurrentHashMap.newKeySet();
    private final ConcurrentHashMap.KeySetView<InodeId, Boolean> accessed =
            ConcurrentHashMap.newKeySet();

    /** Access times that are in flight to the server without a WRITE lease. */
    private final Map<InodeId, CompletableFuture<Void>> accessUnderWay = new ConcurrentHashMap<>();

    private final AtomicInteger calls = new AtomicInteger();

    public WriteBacks(
            NamespaceWriter writer, FileData data, FileStates states, Pins pins, Executor waiters) {
        this.recounts = new SectorRecounts(data, pins.access(), waiters);
        this.pins = pins;
        this.access = pins.access();
        this.writer = writer;
        this.data = data;
        this.states = states;
    }

    /**
     * Schedules the changes of this inode for background write-back. A call must do so as soon as
     * it has made a change, because it may still fail.
     */
    public void note(InodeId inode) {
        pendingChanges.add(inode);
    }

    /** Records that this inode was read, so that its access time is sent later. */
    void noteAccess(InodeId inode) {
        accessed.add(inode);
    }

    /** Sends the changes of these files, whose bytes are at the nodes, in few round trips. */
    public void sendFlushed(Collection<InodeId> flushed) {
        List<InodeId> inodes = new ArrayList<>();
        for (InodeId inode : flushed) {
            try (FileState state = access.lock(inode)) {
                // Count these under the lock. Otherwise an fsync(2) in between misses them.
                data.tellAllocatedDelta(inode, state::addAllocated);
                if (state.ownedOrNull() != null) {
                    inodes.add(inode);
                }
            }
        }
        send(inodes);
    }

    /** Sends the changes of the files whose data has been flushed in the background. */
    public void sendStored() {
        sendFlushed(data.takeFlushed());
    }

    /**
     * Marks a closed file as deleted if the server's error says so, and returns whether it did. No
     * application can notice that the changes of such a file are lost. Takes no lock.
     *
     * @param refusal the error with which the changes were rejected, or null
     */
    public boolean markIfGone(InodeId inode, @Nullable Errno refusal) {
        FileState state = states.ifPresent(inode);
        boolean gone =
                refusal == Errno.ESTALE && (state == null || !state.handles.isOpenByApplication());
        if (gone) {
            data.markDeleted(inode);
        }
        if (gone && state != null) {
            state.handles.markGone();
        }
        return gone;
    }

    /**
     * Discards the data of a closed file that has been deleted, and returns whether it did. Another
     * mount may have removed the file and kept it only for a grace period when the last handle on
     * this mount was closed ({@link UnlinkGrace}).
     */
    private boolean dropIfGone(InodeId inode, @Nullable Errno refusal) {
        if (!markIfGone(inode, refusal)) {
            return false;
        }
        pendingChanges.remove(inode);
        pins.forgetGone(inode);
        return true;
    }

    /**
     * Sends the changes of all files that were flushed or have no dirty bytes. Called about every
     * second.
     */
    public void sendSettled() {
        pendingChanges.forEach(inode -> dropIfGone(inode, data.failure(inode)));
        sendStored();
        List<InodeId> read =
                calls.incrementAndGet() % ACCESS_CALLS == 0 ? List.copyOf(accessed) : List.of();
        read.forEach(accessed::remove);
        pendingChanges.addAll(read);
        send(pendingChanges.stream().filter(inode -> !data.isDirty(inode)).toList());
        read.stream().gather(Gatherers.windowFixed(BATCH_MAX)).forEach(this::sendAccess);
    }

    /**
     * Sends the access times of inodes without an {@link OwnedFile}. Another mount may have the
     * WRITE lease by now, so they must not share a batch with sizes, for which recalls wait. Never
     * fails.
     */
    public void sendAccess(List<InodeId> inodes) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        var done = new CompletableFuture<Void>();
        var times = new LinkedHashMap<InodeId, Long>();
        try {
            for (InodeId inode : inodes) {
                if (states.ifPresent(inode) instanceof FileState state
                        && state.ownedOrNull() == null
                        && state.hasPendingChanges()) {
                    queueOrAddAccess(inode, times, done);
                }
            }
            if (!times.isEmpty()) {
                submitAccess(times);
            }
        } catch (FsException e) {
            LOG.debug("Access times are sent later: {}", e.getMessage());
            accessed.addAll(times.keySet());
        } finally {
            times.keySet().forEach(accessUnderWay::remove);
            done.complete(null);
        }
    }

    private void queueOrAddAccess(
            InodeId inode, Map<InodeId, Long> times, CompletableFuture<Void> done) {
        try (FileState state = access.tryLock(inode)) {
            if (state == null || state.ownedOrNull() != null || accessUnderWay.containsKey(inode)) {
                accessed.add(inode);
            } else if (state.hasPendingChanges() && !state.isSending() && !tryQueue(state, 0)) {
                accessUnderWay.put(inode, done);
                times.put(inode, state.pendingAccessNs());
            }
        }
    }

    private void submitAccess(Map<InodeId, Long> times) {
        List<IssuedCommand> commands = new ArrayList<>();
        times.forEach(
                (inode, ns) ->
                        commands.add(command(inode, PendingAttributes.NOTHING.withAccess(ns))));
        try (NamespaceWriter.PendingChange _ = writer.change(times.keySet())) {
            var _ = writer.submit(Job.NONE, commands, _ -> {});
        }
        times.forEach(
                (inode, ns) -> {
                    try (FileState state = access.lock(inode)) {
                        state.onAccessSent(ns);
                    }
                });
    }

    /**
     * Returns the request that is carrying the access time of a locked file to the server, or null.
     * That request could overtake a command that sets the access time.
     */
    public @Nullable CompletableFuture<Void> accessUnderWay(FileState state) {
        return accessUnderWay.get(state.inode);
    }

    /** Sends size and times of these files in few round trips. */
    void send(List<InodeId> inodes) {
        for (int from = 0; from < inodes.size(); from += BATCH_MAX) {
            sendBatch(inodes.subList(from, Math.min(inodes.size(), from + BATCH_MAX)));
        }
    }

    /**
     * The changes of one file in a batch, and the future through which its state gets the outcome.
     */
    private record SentFile(
            InodeId inode, PendingAttributes value, CompletableFuture<Consumer<FileState>> ended) {}

    /**
     * Sends the changes of one batch of files. Another thread may wait for this batch while it
     * holds the lock of any file. The sender therefore waits for no lock from when it takes the
     * first file until it has woken all such waiters.
     */
    private void sendBatch(List<InodeId> inodes) {
        List<SentFile> sent = new ArrayList<>();
        LockOrder.onAcquired(WaitRank.WRITE_BACK, 0);
        try {
            inodes.forEach(inode -> queueOrAdd(inode, sent));
            if (!sent.isEmpty()) {
                submit(sent);
            }
        } catch (FsException e) {
            LOG.warn(
                    "{} could not be sent yet: {}",
                    Plural.of(sent.size(), "file size"),
                    e.getMessage());
        } finally {
            // This has no effect on the files whose outcome is known.
            sent.forEach(file -> file.ended.complete(state -> putBack(state, file.value)));
            LockOrder.onReleased(WaitRank.WRITE_BACK, 0);
        }
        sent.forEach(file -> access.lock(file.inode).close()); // Locking applies the outcome.
    }

    private void queueOrAdd(InodeId inode, List<SentFile> sent) {
        pendingChanges.remove(inode);
        try (FileState state = access.tryLock(inode)) {
            if (state == null || !updateCount(state)) {
                pendingChanges.add(inode);
            }
            if (state != null
                    && state.ownedOrNull() != null
                    && state.hasPendingChanges()
                    && !state.isSending()) {
                long sizeMax = data.storedSize(inode);
                if (state.hasPendingSizeAbove(sizeMax)) {
                    pendingChanges.add(inode);
                }
                if (!tryQueue(state, sizeMax)) {
                    sent.add(
                            new SentFile(
                                    inode, state.takePending(sizeMax), new CompletableFuture<>()));
                    state.onSending(sent.getLast().ended);
                }
            }
        }
    }

    /**
     * Brings the count of a locked file's sectors up to date, and confirms it if the file is
     * sparse, closed and stored. Returns false if that has to be repeated later.
     */
    private boolean updateCount(FileState state) {
        // Test this first, because a write-back that ends in between changes the count.
        boolean isSettled = !state.handles.isOpenForWriting() && !data.isDirty(state.inode);
        data.tellAllocatedDelta(state.inode, state::addAllocated);
        if (!(state.ownedOrNull() instanceof OwnedFile file) || state.handles.isGone()) {
            return true;
        }
        if (!file.needsConfirmation()) {
            return !(state.isSending() && file.sectors.isPending());
        }
        if (!isSettled || state.isSending()) {
            return false;
        }
        if (file.sectors.doubtful() == 0) {
            file.sectors.confirm();
        } else {
            recounts.start(state.inode, file, this::note);
        }
        return true;
    }

    /**
     * Prepares a write to a locked file. If the server may have a confirmed count of its sectors,
     * withdraws that and waits, so that the count cannot be too low even if this host dies.
     */
    public void beforeWrite(Call call, FileState state) {
        OwnedSectors sectors = state.owned().sectors;
        sectors.onChanged();
        if (!sectors.mayBeConfirmed()) {
            return;
        }
        call.beforeWait(WaitRank.SERVER);
        state.awaitSent();
        var _ = state.owned(); // A suspension may have broken the lease during the wait.
        var estimate =
                PendingAttributes.NOTHING.withCount(new SectorCount(sectors.estimate(), false));
        try (NamespaceWriter.PendingChange _ = writer.change(List.of(state.inode))) {
            var _ = writer.submit(List.of(command(state.inode, estimate))).getFirst().orThrow();
        }
        sectors.onWithdrawn();
    }

    /**
     * Queues the pending changes after all earlier commands, if the mount's lease allows it. The
     * caller has locked the state.
     *
     * @param sizeMax see {@link OwnedFile#take}
     */
    private boolean tryQueue(FileState state, long sizeMax) {
        PendingAttributes taken = state.takePending(sizeMax);
        List<IssuedCommand> commands = List.of(command(state.inode, taken));
        boolean sent = false;
        try {
            // A queued command that is lost counts as a loss of data, which a late confirmation is
            // not.
            boolean onlyConfirms =
                    !taken.isChange()
                            && taken.count() instanceof SectorCount count
                            && count.isConfirmed();
            sent = !onlyConfirms && writer.tryLocal(Job.NONE, commands, new AwaitedUse()) != null;
        } catch (FsException e) {
            LOG.debug("{}: its size is refused here: {}", state.inode, e.getMessage());
        }
        if (!sent) {
            state.putBack(taken);
        }
        state.arrived();
        return sent;
    }

    private void submit(List<SentFile> sent) {
        try (NamespaceWriter.PendingChange _ =
                writer.change(sent.stream().map(SentFile::inode).toList())) {
            List<CommandOutcome> outcomes =
                    writer.submit(
                            sent.stream().map(file -> command(file.inode, file.value)).toList());
            for (int i = 0; i < sent.size(); i++) {
                SentFile file = sent.get(i);
                Errno refused = outcomes.get(i).errno();
                file.ended.complete(state -> finish(state, file.value, refused));
            }
        }
    }

    private static void finish(FileState state, PendingAttributes value, @Nullable Errno refused) {
        if (refused != null
                && refused != Errno.ESTALE
                && state.ownedOrNull() != null
                && !state.handles.isGone()) {
            LOG.warn("{}: the server refused its size: {}", state.inode, refused);
            state.putBack(value);
        }
    }

    private void putBack(FileState state, PendingAttributes value) {
        if (state.ownedOrNull() != null) {
            state.putBack(value);
            pendingChanges.add(state.inode);
        } else if (value.isChange() && !state.handles.isGone()) {
            state.errors.add(Errno.EIO); // The change is lost with its lease.
        }
    }

    /** The command that sends these changes. */
    public IssuedCommand command(InodeId inode, PendingAttributes value) {
        return writer.issue(
                Caller.ROOT,
                new WriteBackCommand(
                        inode,
                        value.size(),
                        value.mtimeNs(),
                        value.atimeNs(),
                        0,
                        value.killSuidGid(),
                        0,
                        value.count()));
    }

    /** Stores the bytes of a file, and waits. Succeeds if the file is closed and gone. */
    public void store(InodeId inode) {
        unlessGone(inode, () -> data.flush(inode));
    }

    /** Sends the changes of a file, and waits. Succeeds if the file is closed and gone. */
    public void send(InodeId inode) {
        unlessGone(
                inode,
                () -> {
                    try (FileState state = access.lock(inode)) {
                        sendLocked(state);
                    }
                });
    }

    /**
     * Stores the data that a file has now, and sends a size that covers it. Unlike {@link #send},
     * it does not wait for later writes. Succeeds if the file is closed and gone.
     */
    public void storeAndSend(InodeId inode) {
        long size =
                states.ifPresent(inode) instanceof FileState known
                                && known.ownedOrNull() instanceof OwnedFile file
                        ? file.size()
                        : 0;
        unlessGone(
                inode,
                () -> {
                    data.flush(inode);
                    try (FileState state = access.lock(inode)) {
                        state.awaitSent();
                        long stored = data.storedSize(inode);
                        if (stored < size || !state.hasPendingSizeAbove(stored)) {
                            sendLocked(state);
                        } else {
                            send(state, stored);
                            note(inode);
                        }
                    }
                });
    }

    /**
     * Runs a step, and ignores its failure if the file is closed and deleted. The server may delete
     * a file before this mount learns of it.
     */
    private void unlessGone(InodeId inode, Runnable step) {
        try {
            step.run();
        } catch (FsException e) {
            if (!dropIfGone(inode, e.errno())) {
                throw e;
            }
        }
    }

    /**
     * Sends the changes of a locked file, and waits. Stores the bytes first if the size covers
     * dirty ones. The caller flushes before it takes the lock, so that writers seldom wait for
     * this.
     */
    public void sendLocked(FileState state) {
        if (state.hasPendingSizeAbove(data.storedSize(state.inode))) {
            data.flush(state.inode);
        }
        state.awaitSent();
        boolean _ = updateCount(state);
        sendAsItIs(state);
    }

    /**
     * Prepares the truncation of a locked file by sending its pending changes, because the server
     * needs the old size to drop the chunks beyond the new one. Dirty data is flushed first only if
     * it survives the truncation, since a truncation is meant to free space.
     */
    public void sendBeforeResize(FileState state, long newSize) {
        long stored = data.storedSize(state.inode);
        if (newSize > stored
                && (state.hasPendingSizeAbove(stored) || newSize > state.owned().size())) {
            data.flush(state.inode);
        }
        sendAsItIs(state);
    }

    /**
     * Extends a locked file with a command that the server checks against the quotas. Used for
     * growth that is too large for the mount to approve by itself.
     *
     * @param nowNs the new modification time
     * @throws FsException EDQUOT, or the error that was already returned to the application during
     *     the wait
     */
    public void extend(Call call, FileState state, long size, long nowNs) {
        call.beforeWait(WaitRank.SERVER);
        OwnedFile file = state.owned();
        if (file.trimBound() > file.size()) {
            data.trim(state.inode, file.size(), file.trimBound());
            file.trimmed();
        }
        sendBeforeResize(state, size);
        FsException.require(file.equals(state.ownedOrNull()), Errno.EIO, "the lease was lost");
        IssuedCommand grow =
                command(state.inode, new PendingAttributes(size, nowNs, 0, null, false));
        var answered = new AtomicReference<@Nullable Errno>();
        try (NamespaceWriter.PendingChange _ = writer.change(List.of(state.inode))) {
            Consumer<Errno> early =
                    errno -> {
                        answered.compareAndSet(null, errno);
                        Call.answerEarly(errno);
                    };
            var _ =
                    writer.submitUninterruptibly(
                                    call.job(), List.of(grow.checkingQuota(true)), early)
                            .getFirst()
                            .orThrow();
            file.onWrite(size, nowNs, false);
            note(state.inode);
        }
        if (answered.get() instanceof Errno errno) {
            throw new FsException(
                    errno, state.inode + ": the call has ended while it was extended");
        }
    }

    private void sendAsItIs(FileState state) {
        state.awaitSent();
        if (!tryQueueAll(state)) {
            tell(state, Long.MAX_VALUE);
        }
    }

    private void send(FileState state, long sizeMax) {
        data.tellAllocatedDelta(state.inode, state::addAllocated);
        if (!tryQueue(state, sizeMax)) {
            tell(state, sizeMax);
        }
    }

    private void tell(FileState state, long sizeMax) {
        try (NamespaceWriter.PendingChange _ = writer.change(List.of(state.inode))) {
            tell(state, state.takePending(sizeMax));
        } finally {
            state.arrived();
        }
    }

    /**
     * Tries to queue all pending changes of a locked file, and returns whether nothing is left to
     * send.
     */
    private boolean tryQueueAll(FileState state) {
        if (state.ownedOrNull() == null) {
            return true;
        }
        data.tellAllocatedDelta(state.inode, state::addAllocated);
        return !state.hasPendingChanges() || tryQueue(state, Long.MAX_VALUE);
    }

    /**
     * Stores the data of a file, and sends its size ahead of all later commands. Throws if the data
     * cannot be stored. Also throws once if earlier data was lost and no fsync(2) has reported the
     * loss.
     */
    public void storeWhole(Call call, InodeId inode) {
        if (data.isDirty(inode)) {
            call.beforeWait(WaitRank.SERVER);
            data.flush(inode);
        }
        if (states.ifPresent(inode) == null) {
            return;
        }
        try (FileState state = access.lock(call, inode)) {
            if (state.isSending() || data.isDirty(inode) || !tryQueueAll(state)) {
                call.beforeWait(WaitRank.SERVER);
                sendLocked(state);
            }
            Errno lost = state.errors.after(state.errors.toldBefore());
            if (lost != null) {
                int _ = state.errors.tell();
                throw state.lostWrite(lost);
            }
        }
    }

    /** Whether the file has bytes that are not stored, or a size that is not sent. */
    public boolean isIncomplete(InodeId inode) {
        FileState state = states.ifPresent(inode);
        return data.isDirty(inode)
                || (state != null
                        && (state.hasPendingModification() || state.errors.hasUnreported()));
    }

    private void tell(FileState state, PendingAttributes taken) {
        CommandOutcome outcome;
        try {
            outcome = writer.submit(List.of(command(state.inode, taken))).getFirst();
        } catch (FsException e) {
            state.putBack(taken);
            throw e;
        }
        if (outcome.errno() != null) {
            state.putBack(taken);
            throw new FsException(outcome.errno());
        }
    }
}
