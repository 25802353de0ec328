package org.keelfs.client.vfs;

import java.util.LinkedHashMap;
import java.util.Map;
import org.keelfs.base.FsException;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when this mount takes over an existing directory, to create and remove names there
 * itself. This happens at the second change within a short time, unless another session has just
 * asked for the directory. The mount then gets the WRITE lease and reads the names. Directories
 * that it creates are its own from the start. Guarded by itself, never while waiting.
 */
final class Adoption {
    private static final Logger LOG = LoggerFactory.getLogger(Adoption.class);

    /** Two changes within this time count as the beginning of many. */
    private static final long TOGETHER_NS = 2_000_000_000L;

    /**
     * After another session asked for a directory, the server decides its changes for this long.
     * The time is longer than the turns of two mounts that work in one directory.
     */
    private static final long CONTENDED_NS = 5_000_000_000L;

    /** Directories remembered; about 100 bytes each. */
    private static final int REMEMBERED_MAX = 10_000;

    /** Times of the last change and of the last return. */
    private static final class Seen {
        long lastChangeNs = Long.MIN_VALUE / 2;
        long returnedNs = Long.MIN_VALUE / 2;
    }

    private final NamespaceWriter names;
    private final MetadataCache cache;
    private final DirectoryOperations directories;
    private final Map<InodeId, Seen> seen =
            new LinkedHashMap<>() {
                private static final long serialVersionUID = 1L;

                @Override
                protected boolean removeEldestEntry(Map.Entry<InodeId, Seen> eldest) {
                    return size() > REMEMBERED_MAX;
                }
            };

    Adoption(NamespaceWriter names, MetadataCache cache, DirectoryOperations directories) {
        this.names = names;
        this.cache = cache;
        this.directories = directories;
    }

    /**
     * Does all that may wait, before commands that change these directories. Takes them over where
     * that pays off.
     */
    void beforeChange(Call call, InodeId one, InodeId other) {
        if (!names.hasRoom()) {
            call.beforeWait();
            names.awaitRoom();
        }
        beforeChange(call, one);
        if (!other.equals(one)) {
            beforeChange(call, other);
        }
    }

    private void beforeChange(Call call, InodeId directory) {
        if (!names.isEnabled() || directories.isOwned(directory)) {
            return;
        }
        long now = System.nanoTime();
        synchronized (this) {
            Seen s = seen.computeIfAbsent(directory, _ -> new Seen());
            if (now - s.returnedNs < CONTENDED_NS) {
                return;
            }
            if (now - s.lastChangeNs > TOGETHER_NS) {
                // A call that may not wait comes again on another thread. It counts as one
                // change.
                s.lastChangeNs = call.mayBlock() ? now : s.lastChangeNs;
                return;
            }
        }
        call.beforeWait();
        try {
            directories.own(call, directory);
        } catch (FsException e) {
            // The change itself fails too, or does not need the lease.
            LOG.debug("{} is not taken over: {}", directory, e.getMessage());
        }
    }

    /** The mount returns a lease. */
    void onReturned(InodeId inode, LeaseMode held) {
        if (held != LeaseMode.WRITE) {
            return;
        }
        if (cache.directoryIfPresent(inode) != null) {
            synchronized (this) {
                seen.computeIfAbsent(inode, _ -> new Seen()).returnedNs = System.nanoTime();
            }
        }
    }
}
