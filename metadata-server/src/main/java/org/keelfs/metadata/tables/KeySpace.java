package org.keelfs.metadata.tables;

import org.jspecify.annotations.Nullable;

/**
 * A sorted key-value store with column families, on which the metadata tables are built. It may be
 * in memory, RocksDB or a RocksDB snapshot, or the changes of a command on top of one of these.
 */
public interface KeySpace {
    byte @Nullable [] get(Family family, byte[] key);

    /**
     * Visits keys from {@code from} on, as long as they have the prefix and the visitor continues.
     */
    void scan(Family family, byte[] prefix, byte[] from, Visitor visitor);

    void put(Family family, byte[] key, byte[] value);

    void delete(Family family, byte[] key);

    /** Puts a value, or deletes the key if the value is null. */
    default void change(Family family, byte[] key, byte @Nullable [] value) {
        if (value == null) {
            delete(family, key);
        } else {
            put(family, key, value);
        }
    }

    /** Takes one key and value. Returns whether to continue. */
    interface Visitor {
        boolean visit(byte[] key, byte[] value);
    }
}
