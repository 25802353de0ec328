package org.keelfs.client.vfs;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.data.FileData;
import org.keelfs.client.lease.LeaseUse;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.crypto.MasterKey;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.AppendCommand;
import org.keelfs.namespace.AppendsStoredCommand;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.QueuedAppends;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The mount's part of {@link QueuedAppends}: sends appends to the metadata server, shows them to
 * readers, and stores them at the nodes (DESIGN, "Appends from several mounts"). Thread-safe.
 */
final class ServerAppends {
    private static final Logger LOG = LoggerFactory.getLogger(ServerAppends.class);

    /** Longer appends would fill the queue before it has saved one move of the lease. */
    private static final int APPEND_BYTES_MAX =
            QueuedAppends.BYTES_MAX / (2 * AppendTurns.APPENDS_MIN);

    private static final Call BACKGROUND = new Call(Caller.ROOT, 0, 0, true);

    private final Leases leases;
    private final NamespaceWriter writer;
    private final FileData data;
    private final FileStates states;
    private final InodeReader reader;
    private final WriteBacks writeBacks;
    private final MasterKey master;

    /** Files whose queue may have appends of this mount, with the time of the last append. */
    private final Map<InodeId, Long> sent = new ConcurrentHashMap<>();

    private final AtomicBoolean storingIdle = new AtomicBoolean();

    ServerAppends(
            Leases leases,
            NamespaceWriter writer,
            FileData data,
            FileStates states,
            InodeReader reader,
            WriteBacks writeBacks,
            MasterKey master) {
        this.leases = leases;
        this.writer = writer;
        this.data = data;
        this.states = states;
        this.reader = reader;
        this.writeBacks = writeBacks;
        this.master = master;
    }

    /**
     * Appends at the server where that pays off. Returns the offset of the bytes, or -1 when the
     * caller has to append under the lease. The position of {@code source} stays.
     */
    long tryAppend(Call call, FileState state, ByteBuffer source) {
        int length = source.remaining();
        if (length == 0
                || length > APPEND_BYTES_MAX
                || leases.covers(state.inode, LeaseMode.READ)
                || state.pages.mayExist()
                || !state.turns.prefersServer(System.nanoTime())) {
            return -1;
        }
        call.beforeWait();
        var plain = new byte[length];
        source.get(source.position(), plain);
        var command =
                new AppendCommand(state.inode, length, master.encrypt(state.inode.value(), plain));
        long sentNs = System.nanoTime();
        CommandOutcome outcome;
        try {
            outcome = writer.submit(List.of(writer.issue(Caller.ROOT, command))).getFirst();
        } finally {
            sent.put(state.inode, System.nanoTime());
        }
        state.turns.onAppendAtServer(sentNs, System.nanoTime());
        return outcome.errno() == null ? outcome.inodeOrThrow().size() - length : -1;
    }

    /** The queue of a file. The caller uses a lease on the file. */
    QueuedAppends queued(InodeId inode) {
        return leases.appends(inode);
    }

    /**
     * Puts the queued bytes over those that the caller has read from the nodes.
     *
     * @param read bytes of the file from {@code offset} on, from index 0 to its limit
     */
    void overlay(InodeId inode, QueuedAppends queue, long offset, ByteBuffer read) {
        long from = Math.max(offset, queue.start());
        long to = Math.min(offset + read.limit(), queue.end());
        if (from < to) {
            ByteBuffer bytes = decrypted(inode, queue);
            read.put((int) (from - offset), bytes, (int) (from - queue.start()), (int) (to - from));
        }
    }

    private ByteBuffer decrypted(InodeId inode, QueuedAppends queue) {
        var bytes = ByteBuffer.allocate(queue.encoded().length);
        queue.appends().forEach(append -> bytes.put(master.decrypt(inode.value(), append)));
        if (bytes.position() != queue.end() - queue.start()) {
            throw new FsException(Errno.EIO, inode + ": its queued appends have a wrong length");
        }
        return bytes.flip();
    }

    /**
     * Moves the queued appends to the nodes. This comes before any other change of the file's
     * bytes. The caller uses the WRITE lease, and has locked the state.
     */
    void store(Call call, FileState state) {
        InodeId inode = state.inode;
        QueuedAppends queue = queued(inode);
        if (queue.isEmpty()) {
            return;
        }
        call.beforeWait();
        OwnedFile file = state.owned();
        boolean _ = data.write(inode, queue.start(), decrypted(inode, queue), queue.start(), true);
        state.checkStillOwned(file, data);
        // The server has the only copy, also of other mounts' bytes, until this flush has ended.
        data.flush(inode);
        state.checkStillOwned(file, data);
        var stored =
                writer.issue(
                        Caller.ROOT, new AppendsStoredCommand(inode, queue.start(), queue.end()));
        if (writer.tryLocal(stored) == null) {
            try (NamespaceWriter.PendingChange _ = writer.change(List.of(inode))) {
                var _ = writer.submitOne(stored);
            }
        }
        leases.onAppendsGone(inode, queue);
        sent.remove(inode);
        file.addAllocated(-queue.sectors()); // The nodes count them now.
        data.tellAllocatedDelta(inode, file::addAllocated);
        writeBacks.note(inode);
    }

    /**
     * The session is gone. If the server has lost power too, the last appends are lost: the mount
     * cannot send them again. So fsync(2) reports an error. Never waits.
     */
    void onSessionLost() {
        sent.keySet().forEach(states::onLost);
    }

    /** Makes sure that the nodes have the appends of this mount. Waits for the WRITE lease. */
    void storeOwn(Call call, InodeId inode) {
        if (!sent.containsKey(inode)) {
            return;
        }
        try (LeaseUse _ = reader.use(inode, LeaseMode.WRITE, false);
                FileState state = states.locked(call, inode)) {
            store(call, state);
            sent.remove(inode);
        } catch (FsException e) {
            if (e.errno() != Errno.ESTALE) {
                throw e;
            }
            sent.remove(inode);
        }
    }

    /**
     * Stores the appends to files that this mount has stopped to write. A mount that goes on
     * writing stores them in its next turn. Called about every second. Waits.
     */
    void storeIdle() {
        if (sent.isEmpty() || !storingIdle.compareAndSet(false, true)) {
            return;
        }
        try {
            storeOlderThan(AppendTurns.AT_SERVER_NS);
        } finally {
            storingIdle.set(false);
        }
    }

    /** After a failure the appends stay at the server, until the next writer stores them. */
    void storeOlderThan(long ageNs) {
        for (var file : sent.entrySet()) {
            try {
                if (System.nanoTime() - file.getValue() >= ageNs) {
                    storeOwn(BACKGROUND, file.getKey());
                }
            } catch (FsException e) {
                LOG.debug("{}: its appends stay at the server: {}", file.getKey(), e.getMessage());
            }
        }
    }
}
