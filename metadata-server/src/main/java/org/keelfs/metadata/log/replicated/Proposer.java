package org.keelfs.metadata.log.replicated;

import com.google.protobuf.UnsafeByteOperations;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.tables.Family;
import org.keelfs.metadata.tables.KeySpace;
import org.keelfs.metadata.tables.Overlay;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;
import org.keelfs.schema.proto.Rows.LogEntry;
import org.keelfs.schema.proto.Rows.RowChange;

/**
 * The leader's side of the replicated log, for one term. So that a command need not wait for the
 * commit of the previous one, commands change rows in memory, in an overlay above the committed
 * tables. The changes are batched into layers, and each layer becomes a log entry, or several if it
 * is large. One entry is in flight at a time. After a failed entry the driver discards the
 * proposer. Confined to its driver's lock, except for the positions and {@link #mayServe}.
 */
public final class Proposer {
    /** A committed entry covers the calls that arrive up to this long after it was sent. */
    public static final long LEADS_NS = 1_000_000_000L;

    /** An idle leader sends an empty entry this often. */
    private static final long IDLE_NS = 300_000_000L;

    /** A record that no caller waits for is sent after this time. */
    private static final long GATHER_NS = 50_000_000L;

    /** Maximum size of the rows of one entry, in bytes. The last row may exceed the limit. */
    private static final int ENTRY_BYTES = 1 << 20;

    /** Heap bytes for a row in its layer and in the view, in addition to its key and value. */
    private static final int ROW_BYTES = 160;

    /** The changes of consecutive records. Servers write a layer atomically. */
    private static final class Layer {
        final Overlay rows;
        final long previous;
        final long sinceNs;
        long position;
        long bytes;

        /**
         * The entries that are not committed yet. Null while the layer is still collecting changes.
         */
        @Nullable ArrayDeque<LogEntry> parts;

        Layer(KeySpace base, long previous, long sinceNs) {
            this.rows = Overlay.uncached(base);
            this.previous = previous;
            this.sinceNs = sinceNs;
        }
    }

    private final long term;
    private final Overlay view;
    private final ArrayDeque<Layer> layers = new ArrayDeque<>();
    private volatile long appliedPosition;
    private volatile long committedPosition;
    private long wantedPosition;
    private @Nullable LogEntry inFlight;
    private long sentNs;
    private volatile long leadsUntilNs;

    /**
     * @param term the Raft term
     * @param committed the tables with all entries of earlier terms. Each entry must be applied to
     *     them before {@link #onCommitted} is called for it
     * @param position the log position of these tables
     */
    public Proposer(long term, KeySpace committed, long position, long nowNs) {
        this.term = term;
        this.view = Overlay.uncached(committed);
        this.appliedPosition = position;
        this.committedPosition = position;
        this.sentNs = nowNs - IDLE_NS;
        this.leadsUntilNs = nowNs;
    }

    /** Applies a command as one record. A command that throws changes nothing. */
    public <T> T apply(Function<Tables, T> command, long nowNs) {
        var changes = new Overlay(view);
        T result = StoredTables.applyRecord(changes, command);
        Layer last = layers.peekLast();
        boolean gathers = last != null && last.parts == null && last.bytes < ENTRY_BYTES;
        Layer layer = last != null && gathers ? last : new Layer(view, appliedPosition, nowNs);
        long before = layer.bytes;
        changes.forEach(
                (Family family, byte[] key, byte @Nullable [] value) -> {
                    view.change(family, key, value);
                    layer.rows.change(family, key, value);
                    layer.bytes += ROW_BYTES + key.length + (value == null ? 0 : value.length);
                });
        if (layer.bytes > before) {
            layer.position = appliedPosition + 1;
            appliedPosition = layer.position;
            if (!gathers) {
                layers.add(layer);
            }
        }
        return result;
    }

    /** Reads the tables with all applied records. An attempt to change them throws. */
    public <T extends @Nullable Object> T read(Function<Tables, T> reader) {
        return reader.apply(new StoredTables(new ReadOnly(view)));
    }

    private record ReadOnly(KeySpace keys) implements KeySpace {
        @Override
        public byte @Nullable [] get(Family family, byte[] key) {
            return keys.get(family, key);
        }

        @Override
        public void scan(Family family, byte[] prefix, byte[] from, Visitor visitor) {
            keys.scan(family, prefix, from, visitor);
        }

        @Override
        public void put(Family family, byte[] key, byte[] value) {
            delete(family, key);
        }

        @Override
        public void delete(Family family, byte[] key) {
            throw new IllegalStateException("tables change only inside a command");
        }
    }

    /** Position of the last record. */
    public long appliedPosition() {
        return appliedPosition;
    }

    /** All records up to this position are committed. */
    public long committedPosition() {
        return committedPosition;
    }

    /** Heap bytes used by the rows that are not committed. */
    public long pendingBytes() {
        return layers.stream().mapToLong(layer -> layer.bytes).sum();
    }

    /**
     * Notes that a caller waits for the commit of this position, so that it is sent without delay.
     */
    public void want(long position) {
        wantedPosition = Math.max(wantedPosition, Math.min(position, appliedPosition));
    }

    /**
     * Whether a commit proves that this server was the leader when a call arrived, or at most
     * {@link #LEADS_NS} before (R10). Raft's own state proves nothing, because a leader that was
     * paused still believes that it leads.
     */
    public boolean mayServe(long arrivedNs) {
        return arrivedNs - leadsUntilNs < 0;
    }

    /**
     * How long no commit has proven that this server leads, or 0. Mounts may be renewing their
     * sessions elsewhere by now.
     */
    public long unprovenNs(long nowNs) {
        return Math.max(0, nowNs - leadsUntilNs);
    }

    /**
     * Time until {@link #next} has an entry, provided that none is in flight. Returns 0 if one is
     * due now.
     */
    public long delayNs(long nowNs) {
        Layer first = layers.peekFirst();
        long dueNs = sentNs + IDLE_NS - nowNs;
        if (first != null) {
            boolean urgent = wantedPosition > committedPosition || first.bytes >= ENTRY_BYTES;
            dueNs = urgent ? 0 : Math.min(dueNs, first.sinceNs + GATHER_NS - nowNs);
        }
        return Math.max(0, dueNs);
    }

    /** The entry to send now, or null. */
    public @Nullable LogEntry next(long nowNs) {
        if (inFlight != null || delayNs(nowNs) > 0) {
            return null;
        }
        Layer first = layers.peekFirst();
        if (first == null) {
            inFlight = entry(committedPosition, committedPosition).build();
        } else {
            if (first.parts == null) {
                first.parts = split(first);
            }
            inFlight = first.parts.removeFirst();
        }
        sentNs = nowNs;
        return inFlight;
    }

    private LogEntry.Builder entry(long previous, long position) {
        return LogEntry.newBuilder().setTerm(term).setPrevious(previous).setPosition(position);
    }

    private ArrayDeque<LogEntry> split(Layer layer) {
        List<RowChange> rows = new ArrayList<>();
        layer.rows.forEach(
                (Family family, byte[] key, byte @Nullable [] value) -> {
                    var row =
                            RowChange.newBuilder()
                                    .setFamily(family.ordinal())
                                    .setKey(UnsafeByteOperations.unsafeWrap(key));
                    if (value != null) {
                        row.setValue(UnsafeByteOperations.unsafeWrap(value));
                    }
                    rows.add(row.build());
                });
        int format = (int) new StoredTables(view).counter(Counter.FORMAT);
        var parts = new ArrayDeque<LogEntry>();
        for (int next = 0; next < rows.size(); ) {
            var part =
                    entry(layer.previous, layer.position).setPart(parts.size()).setFormat(format);
            for (int bytes = 0; next < rows.size() && bytes < ENTRY_BYTES; next++) {
                part.addRows(rows.get(next));
                bytes += rows.get(next).getSerializedSize();
            }
            parts.add(part.setMore(next < rows.size()).build());
        }
        return parts;
    }

    /**
     * Signals that the entry in flight was committed in this term, and applied to the committed
     * tables.
     */
    public void onCommitted() {
        LogEntry entry = Objects.requireNonNull(inFlight, "no entry is on its way");
        inFlight = null;
        leadsUntilNs = sentNs + LEADS_NS;
        if (entry.getRowsCount() == 0 || entry.getMore()) {
            return;
        }
        Layer done = layers.removeFirst();
        committedPosition = done.position;
        done.rows.forEach(
                (Family family, byte[] key, byte @Nullable [] value) -> {
                    if (!isPending(family, key)) {
                        view.forget(family, key);
                    }
                });
    }

    private boolean isPending(Family family, byte[] key) {
        for (Layer layer : layers) {
            if (layer.rows.changes(family, key)) {
                return true;
            }
        }
        return false;
    }
}
