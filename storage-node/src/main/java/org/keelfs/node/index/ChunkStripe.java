package org.keelfs.node.index;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;

/**
 * The LRU cache of the index entries of one lock stripe. It loads entries on demand, and writes
 * them back and evicts them to stay within the {@link IndexBudget}. Callers hold the stripe's
 * monitor.
 */
final class ChunkStripe {
    /**
     * The eviction that follows a change gives up after skipping this many entries that cannot be
     * evicted.
     */
    private static final int EVICTION_LOOK_MAX = 4;

    private final IndexFile file;
    private final IndexBudget budget;
    private final LongSupplier durable;
    private final LinkedHashMap<Long, ChunkEntry> entries = new LinkedHashMap<>(16, 0.75f, true);
    private long bytes;

    /**
     * The chunk that the last lookup did not find in the table. It is cached because the first
     * write to a chunk looks it up three times.
     */
    private long absent = -1;

    /**
     * @param durable the position up to which the log is durable
     */
    ChunkStripe(IndexFile file, IndexBudget budget, LongSupplier durable) {
        this.file = file;
        this.budget = budget;
        this.durable = durable;
    }

    /** The entry for reading. For an unknown chunk it is empty and not stored. */
    ChunkEntry entry(long chunk) {
        var entry = entries.get(chunk);
        if (entry == null) {
            entry = chunk == absent ? null : file.load(chunk);
            if (entry == null) {
                absent = chunk;
                return new ChunkEntry(file, chunk);
            }
            keep(entry);
        }
        return entry;
    }

    /**
     * Returns the entry for a one-off read without caching it, so that it evicts no other entry.
     */
    ChunkEntry peek(long chunk) {
        var entry = entries.get(chunk);
        entry = entry == null ? file.load(chunk) : entry;
        return entry == null ? new ChunkEntry(file, chunk) : entry;
    }

    /** The entry for a change. Call {@link #onUsed} afterwards. */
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
        evict(entry, EVICTION_LOOK_MAX);
    }

    /** Counts the new size of an entry that has changed, or may have loaded pages. */
    void onUsed(ChunkEntry entry) {
        if (entry.countedBytes != 0) {
            recount(entry);
            evict(entry, EVICTION_LOOK_MAX);
        }
    }

    private void recount(ChunkEntry entry) {
        count(entry, entry.bytes());
    }

    private void count(ChunkEntry entry, long now) {
        bytes += now - entry.countedBytes;
        budget.add(now - entry.countedBytes);
        entry.countedBytes = now;
    }

    /**
     * Evicts entries until the budget is satisfied. The caller must not be using any entry. Takes
     * the monitor itself.
     */
    synchronized void trim() {
        evict(null, Integer.MAX_VALUE);
    }

    /**
     * Evicts the least recently used entries. The entry in use stays, but unloads its pages as a
     * last resort.
     */
    private void evict(@Nullable ChunkEntry inUse, int stayingMax) {
        if (!budget.wantsEviction(bytes)) {
            return;
        }
        var oldest = entries.values().iterator();
        for (int staying = 0;
                staying < stayingMax && oldest.hasNext() && budget.wantsEviction(bytes); ) {
            var entry = oldest.next();
            if (!entry.equals(inUse) && writeBack(entry)) {
                count(entry, 0);
                oldest.remove();
            } else {
                staying++;
            }
        }
        if (inUse != null && !inUse.flushing && budget.wantsEviction(inUse.countedBytes)) {
            var _ = writeBack(inUse);
            inUse.unloadPages();
            recount(inUse);
        }
    }

    /**
     * Writes a dirty entry to the table if possible, and returns whether the table is now current
     * for it. The table must never get ahead of the durable log.
     */
    private boolean writeBack(ChunkEntry entry) {
        if (entry.flushing || (entry.dirty && entry.position > durable.getAsLong())) {
            return false;
        }
        if (entry.dirty) {
            file.write(entry.takeChanges());
        }
        return true;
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
                    changes.addAll(entry.takeChanges());
                    flushed.add(entry);

                    entry.flushing = true;
                    position = Math.max(position, entry.position);
                }
            }
        }
        return new Flush(changes, flushed, position);
    }

    /**
     * Completes a flush after its changes have been written to the table. Takes the monitor itself.
     */
    synchronized void endFlush(Flush flush) {
        for (var entry : flush.entries()) {
            entry.flushing = false;
            if (entry.state == null && !entry.dirty) {
                // The chunk is deleted in the table too, so its entry can go.
                entries.remove(entry.chunk);
                count(entry, 0);
            }
        }
        trim();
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
