package org.keelfs.metadata.lease;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.keelfs.namespace.EntryName;

/**
 * The directory entries that a command has changed, from the moment it is applied until it is
 * durable and has its reply. In a shared directory no lease keeps lookups away from such an entry,
 * so they wait here. Otherwise they could show a change that a failover undoes, or get the lease of
 * a new file before its creator. Confined to the service's executor.
 */
public final class UnsyncedNames {
    private static final class Unsynced {
        final List<Runnable> waiters = new ArrayList<>(0);
        int commands;
    }

    private final Map<EntryName, Unsynced> entries = new HashMap<>();

    /** Marks the entries of a batch that is about to be applied. */
    public void begin(List<EntryName> changed) {
        changed.forEach(name -> entries.computeIfAbsent(name, _ -> new Unsynced()).commands++);
    }

    /** Undoes {@link #begin}, and runs the waiters of the entries that have become free. */
    public void end(List<EntryName> changed) {
        List<Runnable> waiters = new ArrayList<>(0);
        for (EntryName name : changed) {
            if (entries.get(name) instanceof Unsynced entry && --entry.commands == 0) {
                waiters.addAll(entry.waiters);
                entries.remove(name);
            }
        }
        waiters.forEach(Runnable::run);
    }

    /** Whether a command on this entry is still without its reply. */
    public boolean contains(EntryName name) {
        return entries.containsKey(name);
    }

    /**
     * Returns false if the entry may be shown now. Otherwise returns true, and runs {@code again}
     * once it may.
     */
    public boolean waits(EntryName name, Runnable again) {
        return entries.get(name) instanceof Unsynced entry && entry.waiters.add(again);
    }
}
