package org.keelfs.it.sim;

import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.tables.Family;
import org.keelfs.metadata.tables.KeySpace;
import org.keelfs.metadata.tables.MemoryKeys;

/**
 * The key-value store of the simulated metadata server. A power failure rolls back the unsynced
 * commits of erasure-coded chunks (packs). Any other record is treated as synced at once, together
 * with all records before it.
 */
final class SimKeys implements KeySpace {
    private final KeySpace keys = new MemoryKeys();
    private final ArrayDeque<Runnable> undo = new ArrayDeque<>();
    private boolean unsynced;

    /** Applies a record that a power cut may take back. */
    void applyUnsynced(Runnable command) {
        unsynced = true;
        try {
            command.run();
        } finally {
            unsynced = false;
        }
    }

    void sync() {
        undo.clear();
    }

    /** Returns whether a record was lost. */
    boolean cutPower() {
        boolean loses = !undo.isEmpty();
        undo.forEach(Runnable::run);
        undo.clear();
        return loses;
    }

    private void beforeChange(Family family, byte[] key) {
        if (unsynced) {
            byte[] old = keys.get(family, key);
            undo.push(() -> keys.change(family, key, old));
        } else {
            sync();
        }
    }

    @Override
    public byte @Nullable [] get(Family family, byte[] key) {
        return keys.get(family, key);
    }

    @Override
    public void scan(Family family, byte[] prefix, byte[] from, KeySpace.Visitor visitor) {
        keys.scan(family, prefix, from, visitor);
    }

    @Override
    public void put(Family family, byte[] key, byte[] value) {
        beforeChange(family, key);
        keys.put(family, key, value);
    }

    @Override
    public void delete(Family family, byte[] key) {
        beforeChange(family, key);
        keys.delete(family, key);
    }
}
