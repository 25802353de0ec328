package org.keelfs.metadata.raft;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.FileTrees;
import org.keelfs.metadata.log.replicated.Applier;
import org.keelfs.schema.proto.Rows.LogEntry;

/**
 * Ratis' state machine, which writes committed entries to the database. The database stores no Raft
 * index. After a start Ratis replays the entries that follow the snapshot, and the {@link Applier}
 * skips those that the database already has.
 */
final class TableMachine extends BaseStateMachine {
    /** The reply for a valid entry. Entries that are ignored get an empty reply. */
    private static final Message COUNTS = Message.valueOf("y");

    /** A snapshot is due after this much log. A start reads at most about that much. */
    private static final long SNAPSHOT_BYTES = 32 << 20;

    /** Overhead added to the size of each entry, for the heap of Ratis' index. */
    private static final int ENTRY_BYTES = 512;

    /** What the machine tells its server. No method blocks for long. */
    interface Events {
        /** Entries of this term follow, or a snapshot (-1). No other term may read the store. */
        void beforeChange(long term);

        /** This server may have become the leader, or a follower. */
        void onRoleChanged();

        /** The machine cannot go on. */
        void onFailure(Throwable cause);

        /** Whether the present snapshot has to stay. */
        boolean isSnapshotInUse();
    }

    private final CommittedStore store;
    private final Path storage;
    private final Events events;
    private final AtomicLong logBytes = new AtomicLong();
    private Applier applier;

    /** The last entry that left no part of a layer waiting. */
    private TermIndex whole = TermIndex.INITIAL_VALUE;

    private volatile @Nullable RaftSnapshot snapshot;
    private volatile boolean paused;

    /** Brings the store to the latest snapshot, if the store is behind. */
    TableMachine(CommittedStore store, Path storage, Events events) throws IOException {
        this.store = store;
        this.storage = storage;
        this.events = events;
        this.applier = new Applier(store);
        RaftSnapshot.deleteIncomplete(storage);
        load();
    }

    private void load() throws IOException {
        RaftSnapshot latest = RaftSnapshot.latest(storage);
        if (latest != null) {
            if (latest.position() > store.position()) {
                store.replace(latest.files());
            }
            whole = latest.last();
            setLastAppliedTermIndex(whole);
        }
        snapshot = latest;
        applier = new Applier(store);
        logBytes.set(0);
    }

    static LogEntry decode(LogEntryProto entry) {
        try {
            return LogEntry.parseFrom(
                    entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Whether the reply of {@link #applyTransaction} says that the entry was valid. */
    static boolean counts(Message answer) {
        return !answer.getContent().isEmpty();
    }

    @Override
    public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
        LogEntryProto entry = transaction.getLogEntry();
        try {
            events.beforeChange(entry.getTerm());
            boolean counts = applier.apply(entry.getTerm(), decode(entry));
            logBytes.addAndGet(ENTRY_BYTES + entry.getSerializedSize());
            notifyTermIndexUpdated(entry.getTerm(), entry.getIndex());
            return CompletableFuture.completedFuture(counts ? COUNTS : Message.EMPTY);
        } catch (RuntimeException | Error e) {
            events.onFailure(e);
            throw e;
        }
    }

    @Override
    public void notifyTermIndexUpdated(long term, long index) {
        super.notifyTermIndexUpdated(term, index);
        if (!applier.isWithinLayer()) {
            whole = TermIndex.valueOf(term, index);
        }
    }

    boolean isSnapshotDue() {
        return logBytes.get() >= SNAPSHOT_BYTES && !events.isSnapshotInUse();
    }

    @Override
    public synchronized long takeSnapshot() throws IOException {
        RaftSnapshot before = snapshot;
        if (paused
                || events.isSnapshotInUse()
                || whole.getIndex() <= (before == null ? -1 : before.getIndex())) {
            return RaftLog.INVALID_LOG_INDEX;
        }
        // A failed snapshot is not repeated at once.
        logBytes.set(0);
        try {
            RaftSnapshot.take(storage, store, whole);
        } finally {
            snapshot = RaftSnapshot.latest(storage);
        }
        return whole.getIndex();
    }

    @Override
    public @Nullable RaftSnapshot getLatestSnapshot() {
        return snapshot;
    }

    /** A snapshot has arrived. Ratis purges the log next, and has not synced the snapshot. */
    @Override
    public synchronized void pause() {
        paused = true;
        try {
            for (Path received : FileTrees.list(storage.resolve("tmp"))) {
                AtomicFile.fsync(received);
            }
        } catch (IOException e) {
            events.onFailure(e);
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void reinitialize() throws IOException {
        events.beforeChange(-1);
        synchronized (this) {
            try {
                load();
            } catch (IOException | RuntimeException e) {
                events.onFailure(e);
                throw e;
            }
            paused = false;
        }
    }

    @Override
    public LifeCycle.State getLifeCycleState() {
        return paused ? LifeCycle.State.PAUSED : LifeCycle.State.RUNNING;
    }

    @Override
    public void notifyLeaderReady() {
        events.onRoleChanged();
    }

    @Override
    public void notifyNotLeader(Collection<TransactionContext> pending) {
        events.onRoleChanged();
    }

    @Override
    public void notifyLogFailed(Throwable cause, @Nullable LogEntryProto entry) {
        events.onFailure(cause);
    }
}
