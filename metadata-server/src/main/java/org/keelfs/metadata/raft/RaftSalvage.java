package org.keelfs.metadata.raft;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServerConfigKeys.Log.CorruptionPolicy;
import org.apache.ratis.server.raftlog.segmented.LogSegment;
import org.apache.ratis.server.raftlog.segmented.LogSegmentPath;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.InvariantViolation;
import org.keelfs.metadata.log.replicated.Applier;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.schema.proto.Rows.LogEntry;

/**
 * Reads the Raft log of a server that is not running, to check how far it reaches or to apply it to
 * a database. Changes no Raft file.
 */
public final class RaftSalvage {
    private RaftSalvage() {}

    /**
     * Writes to the store what only the log has. The last entries may not have been committed. They
     * are applied anyway, because a leader may have committed them without telling this server.
     *
     * @param store the database of this server, or a copy of it
     * @throws IOException if the log does not continue the database
     */
    public static void applyLog(Path dataDir, RocksStore store) throws IOException {
        MemberFile member = MemberFile.read(dataDir);
        if (member == null) {
            return;
        }
        Path storage = member.storage(dataDir);
        RaftSnapshot snapshot = RaftSnapshot.latest(storage);
        if (snapshot != null && snapshot.position() > store.position()) {
            throw new IOException(
                    "the database in "
                            + dataDir
                            + " is older than the snapshot beside it: start that server once, and stop it");
        }
        var applier = new Applier(store);
        try {
            read(
                    storage,
                    snapshot,
                    (term, entry) -> {
                        var _ = applier.apply(term, entry);
                    });
        } catch (InvariantViolation e) {
            throw new IOException(
                    "the Raft log in " + dataDir + " is damaged: " + e.getMessage(), e);
        }
        store.sync();
    }

    /** Position of the last record that the snapshot and the readable entries have. */
    static long lastPosition(Path storage, @Nullable RaftSnapshot snapshot) throws IOException {
        var last = new AtomicLong(snapshot == null ? 0 : snapshot.position());
        read(
                storage,
                snapshot,
                (term, entry) -> {
                    if (term == entry.getTerm() && !entry.getMore()) {
                        last.accumulateAndGet(entry.getPosition(), Math::max);
                    }
                });
        return last.get();
    }

    /** Passes on the entries after the snapshot with their Raft terms, up to the first gap. */
    private static void read(
            Path storage, @Nullable RaftSnapshot snapshot, BiConsumer<Long, LogEntry> sink)
            throws IOException {
        var next = new AtomicLong(snapshot == null ? 0 : snapshot.getIndex() + 1);
        List<LogSegmentPath> segments =
                RaftSnapshot.children(storage.resolve("current")).stream()
                        .map(LogSegmentPath::matchLogSegment)
                        .filter(Objects::nonNull)
                        .sorted(Comparator.comparing(LogSegmentPath::getStartEnd))
                        .toList();
        Consumer<LogEntryProto> each =
                entry -> {
                    if (next.compareAndSet(entry.getIndex(), entry.getIndex() + 1)
                            && entry.hasStateMachineLogEntry()) {
                        sink.accept(entry.getTerm(), TableMachine.decode(entry));
                    }
                };
        for (LogSegmentPath segment : segments) {
            var _ =
                    LogSegment.readSegmentFile(
                            segment.getPath().toFile(),
                            segment.getStartEnd(),
                            RaftSettings.ENTRY_MAX,
                            CorruptionPolicy.WARN_AND_RETURN,
                            null,
                            each);
        }
    }
}
