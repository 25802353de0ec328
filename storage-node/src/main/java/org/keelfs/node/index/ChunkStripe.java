package org.keelfs.node.index;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.function.LongConsumer;
import org.keelfs.base.Invariant;

/**
 * The chunks of one stripe that are in memory, least recently used first, within a limit of bytes.
 * Callers hold the stripe's monitor.
 */
final class ChunkStripe {
    /**
     * Entries that one change tries to evict. Only changed entries that are not durable yet have to
     * stay.
     */
    private static final int EVICTION_LOOK_MAX = 4;

    private final IndexFile file;
    private final long bytesMax;
    private final LinkedHashMap<Long, ChunkEntry> entries = new LinkedHashMap<>(16, 0.75f, true);
    private long bytes;

    /** The chunk that the table did not have at the last look. A first write looks three times. */
    private long absent = -1;

    ChunkStripe(IndexFile file, long bytesMax) {
        this.file = file;
        this.bytesMax = bytesMax;
    }

    /** The entry for reading. For an unknown chunk it is empty and not stored. */
    ChunkEntry entry(long chunk) {
        var entry = entries.get(chunk);
        if (entry == null) {
            entry = chunk == absent ? null : file.load(chunk);
            if (entry == null) {
                absent = chunk;
                return new ChunkEntry(chunk);
            }
            keep(entry);
        }
        return entry;
    }

    /** The entry for one look. It displaces no other entry. */
    ChunkEntry peek(long chunk) {
        var entry = entries.get(chunk);
        entry = entry == null ? file.load(chunk) : entry;
        return entry == null ? new ChunkEntry(chunk) : entry;
    }

    /** The entry for a change. Call {@link #onChanged} afterwards. */
    ChunkEntry enter(long chunk) {
        var entry = entry(chunk);
        if (!entries.containsKey(chunk)) {
            keep(entry);
        }
        return entry;
    }

    private void keep(ChunkEntry entry) {
        absent = -1;
        entries.put(entry.chunk, entry);
        recount(entry);
        // Unchanged entries can be evicted at any time.
        evict(0);
    }

    /** Counts the new size of an entry. The log is durable up to this position. */
    void onChanged(ChunkEntry entry, long durable) {
        recount(entry);
        evict(durable);
    }

    private void recount(ChunkEntry entry) {
        long now = entry.bytes();
        bytes += now - entry.countedBytes;
        entry.countedBytes = now;
    }

    /**
     * Evicts some of the oldest entries while the stripe is above its limit, but never the entry in
     * use.
     */
    private void evict(long durable) {
        if (bytes <= bytesMax) {
            return;
        }
        var oldest = entries.values().iterator();
        for (int i = 0; i < EVICTION_LOOK_MAX && entries.size() > 1; i++) {
            var entry = oldest.next();
            if (!oldest.hasNext()) {
                return;
            }
            if (entry.flushing || (entry.dirty && entry.position > durable)) {
                continue;
            }
            if (entry.dirty) {
                file.write(List.of(change(entry)));
            }
            bytes -= entry.countedBytes;
            oldest.remove();
        }
    }

    private static IndexFile.EntryUpdate change(ChunkEntry entry) {
        var state = entry.state;
        return new IndexFile.EntryUpdate(entry.chunk, state == null ? null : entry.encode(state));
    }

    /**
     * Changed entries on their way to the table on disk. They stay in memory until {@link
     * #endFlush}.
     *
     * @param position the log must be durable up to here before they are written
     */
    record Flush(List<IndexFile.EntryUpdate> changes, List<ChunkEntry> entries, long position) {}

    /** Encodes the changed entries. Takes the monitor itself. */
    Flush beginFlush() {
        var changes = new ArrayList<IndexFile.EntryUpdate>();
        var flushed = new ArrayList<ChunkEntry>();
        long position = 0;
        synchronized (this) {
            for (var entry : entries.values()) {
                if (entry.dirty) {
                    changes.add(change(entry));
                    flushed.add(entry);
                    entry.dirty = false;
                    entry.flushing = true;
                    position = Math.max(position, entry.position);
                }
            }
        }
        return new Flush(changes, flushed, position);
    }

    /** The changes are on disk. Takes the monitor itself. */
    synchronized void endFlush(Flush flush, long durable) {
        for (var entry : flush.entries()) {
            entry.flushing = false;
            if (entry.state == null && !entry.dirty) {
                // The chunk is deleted in the table too, so its entry can go.
                entries.remove(entry.chunk);
                bytes -= entry.countedBytes;
            }
        }
        int before;
        do {
            before = entries.size();
            evict(durable);
        } while (bytes > bytesMax && entries.size() < before);
    }

    /** Passes on the chunks whose last change may not be in the table. Takes the monitor itself. */
    synchronized void forEachUnwritten(LongConsumer present, LongConsumer deleted) {
        for (var entry : entries.values()) {
            if (entry.dirty || entry.flushing) {
                (entry.state == null ? deleted : present).accept(entry.chunk);
            }
        }
    }

    synchronized void invariants() {
        long sum = 0;
        for (var entry : entries.values()) {
            entry.runs.invariants();
            sum += entry.countedBytes;
        }
        Invariant.check(sum == bytes, "bytes of a stripe are those of its chunks");
    }
}
