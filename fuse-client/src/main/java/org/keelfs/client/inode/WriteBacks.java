package org.keelfs.client.inode;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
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
import org.keelfs.namespace.WriteBackCommand;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends size and times of written files to the metadata server, always after their bytes: when the
 * flusher has stored these, at fsync(2), and before the return of a lease. A size never covers
 * bytes that were not stored: these may still be lost, and the file would have zeros for them.
 */
public final class WriteBacks {
    private static final Logger LOG = LoggerFactory.getLogger(WriteBacks.class);

    /** Commands of one submit; the server takes up to 1,024. */
    private static final int BATCH_MAX = 512;

    private final NamespaceWriter writer;
    private final FileData data;
    private final FileStates states;
    private final InodeAccess access;
    private final Pins pins;

    /**
     * Only each fifth call of {@link #sendSettled} sends access times. So a file that is read all
     * the time costs one command in five seconds.
     */
    private static final int ACCESS_CALLS = 5;

    private final ConcurrentHashMap.KeySetView<InodeId, Boolean> unsent =
            ConcurrentHashMap.newKeySet();
    private final ConcurrentHashMap.KeySetView<InodeId, Boolean> accessed =
            ConcurrentHashMap.newKeySet();

    /** Access times that are on their way to the server without a WRITE lease. */
    private final Map<InodeId, CompletableFuture<Void>> accessUnderWay = new ConcurrentHashMap<>();

    private final AtomicInteger calls = new AtomicInteger();

    public WriteBacks(NamespaceWriter writer, FileData data, FileStates states, Pins pins) {
        this.pins = pins;
        this.access = pins.access();
        this.writer = writer;
        this.data = data;
        this.states = states;
    }

    /** Changes of this inode must be sent in the background. */
    public void note(InodeId inode) {
        unsent.add(inode);
    }

    /** This inode was read. The server learns this later. */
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

    /** Sends the changes of the files that the background has flushed. */
    public void sendStored() {
        sendFlushed(data.takeFlushed());
    }

    /**
     * Marks a closed file as gone if the server says so, and returns whether it did. No program can
     * miss the changes of such a file. Takes no lock.
     *
     * @param refusal why they were not stored, or null
     */
    public boolean markIfGone(InodeId inode, @Nullable Errno refusal) {
        FileState state = states.ifPresent(inode);
        boolean gone = refusal == Errno.ESTALE && (state == null || !state.handles.isOpen());
        if (gone) {
            data.markDeleted(inode);
        }
        if (gone && state != null) {
            state.handles.markGone();
        }
        return gone;
    }

    /**
     * Drops the bytes of a closed file that is gone, and returns whether it did. Another mount may
     * have removed such a file, and kept it for a moment when the last handle here was closed
     * ({@link UnlinkGrace}).
     */
    private boolean dropIfGone(InodeId inode, @Nullable Errno refusal) {
        if (!markIfGone(inode, refusal)) {
            return false;
        }
        unsent.remove(inode);
        pins.forgetGone(inode);
        return true;
    }

    /**
     * Sends the changes of all files that were flushed or have no dirty bytes. Called about every
     * second.
     */
    public void sendSettled() {
        unsent.forEach(inode -> dropIfGone(inode, data.failure(inode)));
        sendStored();
        List<InodeId> read =
                calls.incrementAndGet() % ACCESS_CALLS == 0 ? List.copyOf(accessed) : List.of();
        read.forEach(accessed::remove);
        unsent.addAll(read);
        send(unsent.stream().filter(inode -> !data.isDirty(inode)).toList());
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
                        && state.hasUnsent()) {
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
            } else if (state.hasUnsent() && !state.isSending() && !tryQueue(state, 0)) {
                accessUnderWay.put(inode, done);
                times.put(inode, state.unsentAccessNs());
            }
        }
    }

    private void submitAccess(Map<InodeId, Long> times) {
        List<IssuedCommand> commands = new ArrayList<>();
        times.forEach((inode, ns) -> commands.add(command(inode, Unsent.NOTHING.withAccess(ns))));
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
     * The request that is taking an access time of a locked file to the server, or null. It could
     * overtake a command that sets the access time.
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
            InodeId inode, Unsent value, CompletableFuture<Consumer<FileState>> ended) {}

    /**
     * A thread may wait for this batch while it holds the locks of any files. So the sender waits
     * for no lock from the first file that it takes until it has ended all those waits.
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
        sent.forEach(file -> access.lock(file.inode).close()); // Locking enters the outcome.
    }

    private void queueOrAdd(InodeId inode, List<SentFile> sent) {
        unsent.remove(inode);
        try (FileState state = access.tryLock(inode)) {
            if (state == null) {
                unsent.add(inode);
            } else if (state.ownedOrNull() != null && state.hasUnsent() && !state.isSending()) {
                long sizeMax = data.storedSize(inode);
                if (state.hasUnsentSizeAbove(sizeMax)) {
                    unsent.add(inode);
                }
                if (!tryQueue(state, sizeMax)) {
                    sent.add(
                            new SentFile(
                                    inode, state.takeUnsent(sizeMax), new CompletableFuture<>()));
                    state.onSending(sent.getLast().ended);
                }
            }
        }
    }

    /**
     * Queues the unsent changes behind all earlier commands, if the mount's lease allows it. The
     * caller has locked the state.
     *
     * @param sizeMax see {@link OwnedFile#take}
     */
    private boolean tryQueue(FileState state, long sizeMax) {
        Unsent taken = state.takeUnsent(sizeMax);
        List<IssuedCommand> commands = List.of(command(state.inode, taken));
        boolean sent = false;
        try {
            sent = writer.tryLocal(Job.NONE, commands, new AwaitedUse()) != null;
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

    private static void finish(FileState state, Unsent value, @Nullable Errno refused) {
        if (refused != null
                && refused != Errno.ESTALE
                && state.ownedOrNull() != null
                && !state.handles.isGone()) {
            LOG.warn("{}: the server refused its size: {}", state.inode, refused);
            state.putBack(value);
        }
    }

    private void putBack(FileState state, Unsent value) {
        if (state.ownedOrNull() != null) {
            state.putBack(value);
            unsent.add(state.inode);
        } else if (value.isChange() && !state.handles.isGone()) {
            state.errors.add(Errno.EIO); // The change is lost with its lease.
        }
    }

    /** The command that sends these changes. */
    public IssuedCommand command(InodeId inode, Unsent value) {
        return writer.issue(
                Caller.ROOT,
                new WriteBackCommand(
                        inode,
                        value.size(),
                        value.mtimeNs(),
                        value.atimeNs(),
                        value.allocatedDelta(),
                        value.killSuidGid(),
                        0));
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

    /** The server may have deleted a file before this mount learns of it. */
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
        if (state.hasUnsentSizeAbove(data.storedSize(state.inode))) {
            data.flush(state.inode);
        }
        sendAsItIs(state);
    }

    /**
     * Prepares the truncation of a locked file. The server needs the old size to drop the chunks
     * behind the new one. Only bytes that stay are stored first: a truncation makes room.
     */
    public void sendBeforeResize(FileState state, long newSize) {
        long stored = data.storedSize(state.inode);
        if (newSize > stored
                && (state.hasUnsentSizeAbove(stored) || newSize > state.owned().size())) {
            data.flush(state.inode);
        }
        sendAsItIs(state);
    }

    /**
     * Makes a locked file longer by a command that the server checks against the quotas. This is
     * for growth that is too large for the mount to decide.
     *
     * @param nowNs the new modification time
     * @throws FsException EDQUOT; or the error that the program has already got during the wait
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
        IssuedCommand grow = command(state.inode, new Unsent(size, nowNs, 0, 0, false));
        var answered = new AtomicReference<@Nullable Errno>();
        try (NamespaceWriter.PendingChange _ = writer.change(List.of(state.inode))) {
            Consumer<Errno> early =
                    errno -> {
                        answered.compareAndSet(null, errno);
                        Call.answerEarly(errno);
                    };
            var _ =
                    writer.submitToTheEnd(call.job(), List.of(grow.checkingQuota(true)), early)
                            .getFirst()
                            .orThrow();
            file.onWrite(size, nowNs, false);
        }
        if (answered.get() instanceof Errno errno) {
            throw new FsException(
                    errno, state.inode + ": the call has ended while it was extended");
        }
    }

    private void sendAsItIs(FileState state) {
        state.awaitSent();
        if (!tryQueueAll(state)) {
            try (NamespaceWriter.PendingChange _ = writer.change(List.of(state.inode))) {
                tell(state, state.takeUnsent(Long.MAX_VALUE));
            } finally {
                state.arrived();
            }
        }
    }

    /** Whether nothing of a locked file is left to send. */
    private boolean tryQueueAll(FileState state) {
        if (state.ownedOrNull() == null) {
            return true;
        }
        data.tellAllocatedDelta(state.inode, state::addAllocated);
        return !state.hasUnsent() || tryQueue(state, Long.MAX_VALUE);
    }

    /**
     * Stores the bytes of a file, and sends its size before all later commands. Throws when the
     * bytes are not stored. Throws once when earlier bytes were lost and no fsync(2) has said so.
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
                || (state != null && (state.hasUnsentChange() || state.errors.hasUnreported()));
    }

    private void tell(FileState state, Unsent taken) {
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
