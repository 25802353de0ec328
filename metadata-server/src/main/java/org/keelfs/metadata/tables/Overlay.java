package org.keelfs.metadata.tables;

import java.util.Arrays;
import java.util.Iterator;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A key space that buffers changes in memory on top of a base, which it leaves untouched. Reads see
 * the buffered changes. It holds either the changes of one command, so that they can be written
 * atomically or discarded, or the changes that a log has not committed yet. Confined to the
 * applying thread.
 */
public final class Overlay implements KeySpace {
    /** Marks an absent key. Compared by identity. */
    private static final byte[] DELETED = new byte[0];

    /** Heap overhead of a row, in addition to its key and value. */
    private static final int ROW_BYTES = 80;

    /**
     * Nominal charge for each access to a row, because it takes time even if the row is already
     * held.
     */
    private static final int LOOK_BYTES = 24;

    private final KeySpace base;
    private final MemoryKeys changes = new MemoryKeys();

    /**
     * Cache of the rows that the command has read from the base, because commands read some rows
     * many times.
     */
    private final MemoryKeys read = new MemoryKeys();

    private final boolean cachesReads;

    private long heldBytes;

    /** Takes the changes key by key. A null value means deleted. */
    public interface Sink<X extends Exception> {
        void change(Family family, byte[] key, byte @Nullable [] value) throws X;
    }

    /**
     * Creates an overlay for one command. It caches reads, so the base must not change while it is
     * in use.
     */
    public Overlay(KeySpace base) {
        this(base, true);
    }

    private Overlay(KeySpace base, boolean cachesReads) {
        this.base = base;
        this.cachesReads = cachesReads;
    }

    /** Creates an overlay that does not cache reads, for a base that may change. */
    public static Overlay uncached(KeySpace base) {
        return new Overlay(base, false);
    }

    /** Whether this overlay changes the row. */
    public boolean changes(Family family, byte[] key) {
        return changes.get(family, key) != null;
    }

    /** Drops the change of a row, so that the row of the base shows again. */
    public void forget(Family family, byte[] key) {
        changes.delete(family, key);
    }

    @Override
    public byte @Nullable [] get(Family family, byte[] key) {
        byte[] value = changes.get(family, key);
        if (value == null && !cachesReads) {
            return base.get(family, key);
        }
        heldBytes += LOOK_BYTES;
        if (value == null) {
            return original(family, key);
        }
        return isDeleted(value) ? null : value;
    }

    /** The keys of a family that this overlay changes. */
    Set<byte[]> changedKeys(Family family) {
        return changes.rows(family).keySet();
    }

    /** The row without the changes of this overlay. Only for the overlay of one command. */
    byte @Nullable [] original(Family family, byte[] key) {
        byte[] value = read.get(family, key);
        if (value == null) {
            byte[] stored = base.get(family, key);
            value = stored == null ? DELETED : stored;
            read.put(family, key, value);
            heldBytes += ROW_BYTES + key.length + value.length;
        }
        return isDeleted(value) ? null : value;
    }

    @Override
    public void put(Family family, byte[] key, byte[] value) {
        // An empty value must not be the object DELETED.
        changes.put(family, key, isDeleted(value) ? new byte[0] : value);
        heldBytes += ROW_BYTES + key.length + value.length;
    }

    @Override
    public void delete(Family family, byte[] key) {
        changes.put(family, key, DELETED);
        heldBytes += ROW_BYTES + key.length;
    }

    /**
     * Returns an upper bound on the memory of the rows read and changed, plus a small charge for
     * each access, so that a limit on this value also bounds the running time.
     */
    long heldBytes() {
        return heldBytes;
    }

    @SuppressWarnings("ReferenceEquality")
    private static boolean isDeleted(byte[] value) {
        return value == DELETED;
    }

    /** Passes the changes on, sorted by family and key. */
    public <X extends Exception> void forEach(Sink<X> sink) throws X {
        for (Family family : Family.values()) {
            for (Map.Entry<byte[], byte[]> e : changes.rows(family).entrySet()) {
                sink.change(family, e.getKey(), isDeleted(e.getValue()) ? null : e.getValue());
            }
        }
    }

    @Override
    public void scan(Family family, byte[] prefix, byte[] from, Visitor visitor) {
        var changed = changes.rows(family).tailMap(from, true);
        var merge =
                new Merge(
                        changed.entrySet().iterator(),
                        prefix,
                        (key, value) -> {
                            heldBytes += LOOK_BYTES;
                            return visitor.visit(key, value);
                        });
        base.scan(family, prefix, from, merge);
        merge.rest();
    }

    /** Merges two sorted streams. A changed key replaces the one of the base. */
    private static final class Merge implements Visitor {
        private final Iterator<Map.Entry<byte[], byte[]>> changes;
        private final byte[] prefix;
        private final Visitor visitor;
        private Map.@Nullable Entry<byte[], byte[]> next;
        private boolean stopped;

        Merge(Iterator<Map.Entry<byte[], byte[]>> changes, byte[] prefix, Visitor visitor) {
            this.changes = changes;
            this.prefix = prefix;
            this.visitor = visitor;
            advance();
        }

        private void advance() {
            next = changes.hasNext() ? changes.next() : null;
            if (next != null && !Keys.hasPrefix(next.getKey(), prefix)) {
                next = null;
            }
        }

        @Override
        public boolean visit(byte[] key, byte[] value) {
            while (!stopped && next != null) {
                int order = Arrays.compareUnsigned(next.getKey(), key);
                if (order > 0) {
                    break;
                }
                emit(next);
                advance();
                if (order == 0) {
                    return !stopped;
                }
            }
            stopped = stopped || !visitor.visit(key, value);
            return !stopped;
        }

        void rest() {
            while (!stopped && next != null) {
                emit(next);
                advance();
            }
        }

        private void emit(Map.Entry<byte[], byte[]> change) {
            if (!isDeleted(change.getValue())) {
                stopped = !visitor.visit(change.getKey(), change.getValue());
            }
        }
    }
}
