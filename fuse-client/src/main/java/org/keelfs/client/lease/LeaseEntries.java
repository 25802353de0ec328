package org.keelfs.client.lease;

import com.github.benmanes.caffeine.cache.Caffeine;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/** The leases of a mount by inode. Thread-safe. */
final class LeaseEntries {
    /**
     * The map has no eviction or expiry, because a lease must be returned explicitly and the server
     * limits their number.
     */
    private final Map<InodeId, LeaseEntry> entries =
            Caffeine.newBuilder().<InodeId, LeaseEntry>build().asMap();

    private final MountRecord record;

    LeaseEntries(MountRecord record) {
        this.record = record;
    }

    @Nullable LeaseEntry get(InodeId inode) {
        return entries.get(inode);
    }

    /** The locked entry of an inode, which is created when there is none. */
    LeaseEntry locked(InodeId inode) {
        while (true) {
            LeaseEntry entry =
                    entries.computeIfAbsent(inode, _ -> new LeaseEntry(inode, record)).lock();
            if (!entry.forgotten) {
                return entry;
            }
            entry.close();
        }
    }

    /** All entries. They may change during an iteration. */
    Map<InodeId, LeaseEntry> all() {
        return entries;
    }

    /** Removes an entry without a lease, users and waiting threads. The caller has locked it. */
    void maybeForget(InodeId inode, LeaseEntry entry) {
        if (entry.holder.mode() == LeaseMode.NONE
                && !entry.holder.isReturning()
                && entry.holder.isIdle()
                && !entry.acquiring
                && !entry.isAwaited()) {
            entry.forgotten = true;
            boolean _ = entries.remove(inode, entry);
        }
    }
}
