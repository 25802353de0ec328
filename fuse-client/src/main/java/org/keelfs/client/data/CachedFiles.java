package org.keelfs.client.data;

import java.util.Collection;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.model.InodeId;

/**
 * The files that have sectors in the mount's cache. It creates their {@link FilePages}, keeps their
 * number bounded, and implements what happens to them when a lease is returned or granted again
 * (see {@link FileData#park}). Thread-safe.
 */
final class CachedFiles {
    /**
     * The maximum number of files with sectors in memory, clean or dirty. Each takes about 1 kB of
     * heap besides its sectors. Above this limit, clean files are dropped in no particular order.
     */
    private static final int FILES_MAX = 8_192;

    private final ConcurrentHashMap<InodeId, FilePages> files = new ConcurrentHashMap<>();

    final Set<FilePages> dirtyFiles = ConcurrentHashMap.newKeySet();

    private final DataParts parts;
    private final ChunkIo io;
    private final Semaphore dirtyPermits;

    CachedFiles(DataParts parts, Semaphore dirtyPermits) {
        this.parts = parts;
        this.io = parts.io();
        this.dirtyPermits = dirtyPermits;
    }

    /** Returns the pages of a file, or null if it has none. */
    @Nullable FilePages get(InodeId inode) {
        return files.get(inode);
    }

    Collection<FilePages> values() {
        return files.values();
    }

    /** Runs the action on the pages of an inode, which stay in memory until it ends. */
    void pinned(InodeId inode, Consumer<FilePages> action) {
        FilePages file = pin(inode);
        try {
            action.accept(file);
        } finally {
            try (var _ = file.lock.hold()) {
                file.pins--;
            }
        }
    }

    private FilePages pin(InodeId inode) {
        for (; ; ) {
            FilePages file = pages(inode);
            try (var _ = file.lock.hold()) {
                if (!file.gone) {
                    file.pins++;
                    return file;
                }
            }
        }
    }

    /** Drops some clean files when there are too many. */
    void bound() {
        int surplus = files.size() - FILES_MAX;
        if (surplus <= 0) {
            return;
        }
        int left = surplus + FILES_MAX / 8;
        var freed = new PageList(left);
        for (FilePages file : files.values()) {
            if (left == 0) {
                break;
            }
            if (file.lock.tryLock()) {
                try {
                    if (file.dropIfIdle(freed)) {
                        files.remove(file.inode, file);
                        left--;
                    }
                } finally {
                    file.lock.unlock();
                }
            }
        }
        parts.cache().give(freed);
    }

    FilePages pages(InodeId inode) {
        FilePages known = files.get(inode);
        if (known != null && known.parked) {
            // The pages are parked, and no lease has revalidated them.
            boolean _ = abandon(inode);
            known = null;
        }
        return known != null
                ? known
                : files.computeIfAbsent(inode, id -> new FilePages(id, parts.pool(), dirtyFiles));
    }

    void settle(InodeId inode, long generation, long version) {
        FilePages file = files.get(inode);
        if (file != null) {
            try (var _ = file.lock.hold()) {
                file.settled = new FilePages.Settled(generation, version);
            }
        }
    }

    void resume(InodeId inode, long version, long certainSince) {
        FilePages file = files.get(inode);
        if (file == null || !file.parked) {
            return;
        }
        FilePages.Settled settled = file.settled;
        boolean good =
                certainSince != 0
                        && settled != null
                        && settled.generation() >= certainSince
                        && settled.version() == version;
        if (good) {
            file.settled = null;
            file.parked = false;
        } else {
            boolean _ = abandon(inode);
        }
    }

    boolean park(InodeId inode) {
        FilePages file = files.get(inode);
        if (file == null) {
            return false;
        }
        try (var _ = file.lock.hold()) {
            boolean settled = file.settled != null && !file.gone;
            // Fetches in progress also prevent parking.
            if (!settled || file.isDirty() || !file.fetches.isEmpty() || file.pins > 0) {
                return false;
            }
            file.parked = true;
        }
        io.forget(inode);
        return true;
    }

    boolean abandon(InodeId inode) {
        FilePages file = files.get(inode);
        boolean dirty = false;
        if (file != null) {
            var freed = new PageList(0);
            int cleaned;
            try (var _ = file.lock.hold()) {
                dirty = file.isDirty();
                file.gone = true;
                cleaned = file.drop(0, Long.MAX_VALUE, freed);
                files.remove(inode, file);
            }
            parts.cache().give(freed);
            dirtyPermits.release(cleaned);
            file.abandoned.complete(true);
        }
        io.forget(inode);
        return dirty;
    }
}
