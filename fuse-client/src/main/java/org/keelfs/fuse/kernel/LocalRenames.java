package org.keelfs.fuse.kernel;

import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Remembers which directory entries this host has renamed lately, so that a path that changes and
 * changes back is not taken for unchanged. Entries may share a slot. Thread-safe.
 */
final class LocalRenames {
    private static final int SLOTS = 1 << 14;

    private final AtomicLong clock = new AtomicLong();
    private final AtomicIntegerArray running = new AtomicIntegerArray(SLOTS);
    private final AtomicLongArray endedAt = new AtomicLongArray(SLOTS);

    static int slot(InodeId directory, Name name) {
        return (31 * directory.hashCode() + name.hashCode()) & (SLOTS - 1);
    }

    void run(int fromSlot, int toSlot, Runnable rename) {
        running.incrementAndGet(fromSlot);
        running.incrementAndGet(toSlot);
        try {
            rename.run();
        } finally {
            end(fromSlot);
            end(toSlot);
        }
    }

    private void end(int slot) {
        endedAt.accumulateAndGet(slot, clock.incrementAndGet(), Math::max);
        running.decrementAndGet(slot);
    }

    /** The present moment, for {@link #isQuietSince}. */
    long now() {
        return clock.get();
    }

    boolean isQuietSince(int slot, long moment) {
        return running.get(slot) == 0 && endedAt.get(slot) <= moment;
    }
}
