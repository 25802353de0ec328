package org.keelfs.fuse.kernel;

import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLongArray;
import org.keelfs.model.Name;

/**
 * Counts the renames of this host by name, so that a path that changes and changes back is not
 * taken for unchanged. Names may share a counter. Thread-safe.
 */
final class LocalRenames {
    private static final int SLOTS = 1 << 12;

    private final AtomicLongArray begun = new AtomicLongArray(SLOTS);
    private final AtomicLongArray ended = new AtomicLongArray(SLOTS);

    private static int slot(Name name) {
        return name.hashCode() & (SLOTS - 1);
    }

    void run(Name from, Name to, Runnable rename) {
        begun.incrementAndGet(slot(from));
        begun.incrementAndGet(slot(to));
        try {
            rename.run();
        } finally {
            ended.incrementAndGet(slot(from));
            ended.incrementAndGet(slot(to));
        }
    }

    /** Returns a number that grows with each rename of these names, or nothing during one. */
    OptionalLong count(List<Name> names) {
        long done = names.stream().mapToLong(name -> ended.get(slot(name))).sum();
        long all = names.stream().mapToLong(name -> begun.get(slot(name))).sum();
        return all == done ? OptionalLong.of(all) : OptionalLong.empty();
    }
}
