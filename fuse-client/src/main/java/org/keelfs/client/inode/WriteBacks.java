package org.keelfs.client.inode;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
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
    private final AtomicInteger calls = new AtomicInteger();

    public WriteBacks(NamespaceWriter writer, FileData data, FileStates states, Pins pins) {
        this.pins = pins;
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
            try (FileState state = states.locked(inode)) {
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
        if (calls.incrementAndGet() % ACCESS_CALLS == 0) {
            unsent.addAll(accessed);
            accessed.removeAll(unsent);
        }
        List<InodeId> settled = unsent.stream().filter(inode -> !data.isDirty(inode)).toList();
        send(settled);
    }

    /**
     * Sends the access time of a directory or a symbolic link, which has no {@link OwnedFile}.
     * Never fails.
     */
    public void sendAccess(InodeId inode) {
        FileState state = states.ifPresent(inode);
        if (state != null && state.ownedOrNull() == null && state.hasUnsent()) {
            send(List.of(inode));
        }
    }

    /** Sends size and times of these files in few round trips. */
    void send(List<InodeId> inodes) {
        for (int from = 0; from < inodes.size(); from += BATCH_MAX) {
            sendBatch(inodes.subList(from, Math.min(inodes.size(), from + BATCH_MAX)));
        }
    }

    /** Locks each state only to take changes or to put them back, so the order does not matter. */
    private void sendBatch(List<InodeId> inodes) {
        List<InodeId> sent = new ArrayList<>();
        List<Unsent> values = new ArrayList<>();
        List<IssuedCommand> commands = new ArrayList<>();
        for (InodeId inode : inodes) {
            unsent.remove(inode);
            try (FileState state = states.tryLocked(inode)) {
                if (state == null) {
                    unsent.add(inode);
                } else if (state.hasUnsent() && !state.isSending()) {
                    long sizeMax = data.storedSize(inode);
                    if (state.hasUnsentSizeAbove(sizeMax)) {
                        unsent.add(inode);
                    }
                    if (!tryQueue(state, sizeMax)) {
                        Unsent taken = state.takeUnsent(sizeMax);
                        state.sending(true);
                        sent.add(inode);
                        values.add(taken);
                        commands.add(command(inode, taken));
                    }
                }
            }
        }
        if (!commands.isEmpty()) {
            submit(sent, values, commands);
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

    private void submit(List<InodeId> sent, List<Unsent> values, List<IssuedCommand> commands) {
        try (NamespaceWriter.PendingChange _ = writer.change(sent)) {
            List<CommandOutcome> outcomes = writer.submit(commands);
            for (int i = 0; i < sent.size(); i++) {
                finish(sent.get(i), values.get(i), outcomes.get(i).errno());
            }
        } catch (FsException e) {
            LOG.warn(
                    "{} could not be sent yet: {}",
                    Plural.of(sent.size(), "file size"),
                    e.getMessage());
            for (int i = 0; i < sent.size(); i++) {
                putBack(sent.get(i), values.get(i));
            }
        }
    }

    private void finish(InodeId inode, Unsent value, @Nullable Errno refused) {
        try (FileState state = states.locked(inode)) {
            if (refused != null
                    && refused != Errno.ESTALE
                    && state.ownedOrNull() != null
                    && !state.handles.isGone()) {
                LOG.warn("{}: the server refused its size: {}", inode, refused);
                state.putBack(value);
            }
            state.sending(false);
        }
    }

    private void putBack(InodeId inode, Unsent value) {
        try (FileState state = states.locked(inode)) {
            if (state.ownedOrNull() != null) {
                state.putBack(value);
                unsent.add(inode);
            } else if (value.isChange() && !state.handles.isGone()) {
                state.errors.add(Errno.EIO); // The change is lost with its lease.
            }
            state.sending(false);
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
                    try (FileState state = states.locked(inode)) {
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
            call.beforeWait();
            data.flush(inode);
        }
        if (states.ifPresent(inode) == null) {
            return;
        }
        try (FileState state = states.locked(call, inode)) {
            if (state.isSending() || data.isDirty(inode) || !tryQueueAll(state)) {
                call.beforeWait();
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
