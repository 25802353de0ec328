package org.keelfs.client.cache;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.RemovalCause;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.BinaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Attributes, xattrs and directory entries, filled under leases and emptied by recalls. The cache
 * knows no leases: its readers make sure that they hold one. Thread-safe, with limits for all
 * counts.
 */
public final class MetadataCache {
    /** Names to remember, about 150 bytes each. */
    static final int LAST_SEEN_MAX = 50_000;

    /** Removed inodes that a program may still have open, about 150 bytes each. */
    private static final int REMOVED_MAX = 1_000;

    /** Longer paths are shown without their beginning. */
    private static final int DEPTH_MAX = 40;

    /**
     * Entries of all directories together, about 250 bytes of heap each. This limits the memory for
     * a walk through a tree of any size, to a sixth of the heap at most.
     */
    static final int ENTRIES_MAX =
            (int) Math.min(250_000, Runtime.getRuntime().maxMemory() / 6 / 250);

    /** Directories to shrink at a time when there are too many entries. */
    private static final int COLDEST = 64;

    /** Filters that outlive a lease, 2 MiB each. */
    private static final int FILTERS_MAX = 8;

    /** Heap for all xattrs and symlink targets. One inode may have 256 KiB of xattrs. */
    private static final long EXTRA_BYTES_MAX = 32 << 20;

    private final Cache<InodeId, NameFilter> filters = bounded(FILTERS_MAX).build();
    private final AtomicLong entries = new AtomicLong();
    private final Cache<InodeId, CachedInode> inodes;
    private final Cache<InodeId, CachedDirectory> directories;

    /**
     * {@link CachedInode#extraBytes} of the inodes that have some. An inode that is evicted here
     * keeps its attributes: users of its lease need them.
     */
    private final Cache<InodeId, Integer> extras;

    /**
     * Where an inode was last seen, the latest one last. Not a cache of Caffeine: when that is
     * full, it prefers frequent entries to new ones. But a program that goes through a tree needs
     * the new ones. Guarded by itself.
     */
    private final Map<InodeId, LastSeen> lastSeen = BoundedMap.lru(LAST_SEEN_MAX);

    private final Cache<InodeId, Attributes> removed;

    /** Where an inode was last seen. For messages and guesses: the name may be out of date. */
    public record LastSeen(InodeId parent, Name name) {}

    /**
     * @param inodesMax inodes to cache: about 400 bytes each here, and 600 more with entry, lease
     *     and state
     * @param directoriesMax directories to cache
     */
    public MetadataCache(long inodesMax, long directoriesMax) {
        this.inodes = bounded(inodesMax).build();
        this.extras =
                Caffeine.newBuilder()
                        .maximumWeight(EXTRA_BYTES_MAX)
                        .weigher((InodeId _, Integer bytes) -> bytes)
                        .evictionListener((inode, _, _) -> dropExtras(inode))
                        .executor(Runnable::run)
                        .build();
        this.removed = bounded(REMOVED_MAX).build();
        this.directories =
                bounded(directoriesMax)
                        .removalListener(
                                (@Nullable InodeId _,
                                        @Nullable CachedDirectory gone,
                                        RemovalCause _) -> {
                                    if (gone != null) {
                                        gone.drop();
                                    }
                                })
                        .build();
    }

    /** The caller evicts entries itself: waking another thread costs more than that. */
    private static Caffeine<Object, Object> bounded(long entriesMax) {
        return Caffeine.newBuilder().maximumSize(entriesMax).executor(Runnable::run);
    }

    public @Nullable CachedInode inode(InodeId inode) {
        return inodes.getIfPresent(inode);
    }

    /**
     * Stores an inode unless the cache has a newer version. Keeps known xattrs and symlink target
     * if the new value has none.
     */
    public void learn(CachedInode learned) {
        merge(
                learned,
                (old, fresh) ->
                        fresh.attributes().version() < old.attributes().version()
                                ? old
                                : fresh.completedBy(old));
    }

    /**
     * Stores a change of this mount under WRITE, which is always the newest. Keeps known xattrs and
     * symlink target if the new value has none.
     */
    public void replace(CachedInode changed) {
        merge(changed, (old, fresh) -> fresh.completedBy(old));
    }

    private void merge(CachedInode fresh, BinaryOperator<CachedInode> choice) {
        InodeId inode = fresh.attributes().inode();
        int bytes = inodes.asMap().merge(inode, fresh, choice).extraBytes();
        if (bytes > 0) {
            extras.put(inode, bytes);
        }
    }

    private void dropExtras(@Nullable InodeId inode) {
        inodes.asMap()
                .computeIfPresent(inode, (_, old) -> new CachedInode(old.attributes(), null, null));
    }

    /** Replaces the attributes of a cached inode unless they are older. */
    public void update(Attributes attributes) {
        inodes.asMap().computeIfPresent(attributes.inode(), (id, old) -> old.with(attributes));
    }

    public void forgetInode(InodeId inode) {
        extras.invalidate(inode);
        inodes.invalidate(inode);
    }

    /** Remembers an inode that this mount removed, with link count 0. */
    public void sawRemoved(Attributes last) {
        removed.put(last.inode(), last.withLinkCount(0));
    }

    /** The last attributes of an inode that this mount removed lately, or null. */
    public @Nullable Attributes removed(InodeId inode) {
        return removed.getIfPresent(inode);
    }

    public void sawAt(InodeId inode, InodeId parent, Name name) {
        synchronized (lastSeen) {
            lastSeen.put(inode, new LastSeen(parent, name));
        }
    }

    public @Nullable LastSeen lastSeen(InodeId inode) {
        synchronized (lastSeen) {
            return lastSeen.get(inode);
        }
    }

    /**
     * Path of an inode within the volume, or its number when no name is remembered. For messages.
     *
     * @param shown gives the name for people from a directory and a stored name
     */
    public String path(InodeId inode, BiFunction<InodeId, Name, Name> shown) {
        String path = "";
        LastSeen seen = lastSeen(inode);
        for (int depth = 0; seen != null && depth < DEPTH_MAX; depth++) {
            path = "/" + shown.apply(seen.parent, seen.name) + path;
            seen = lastSeen(seen.parent);
        }
        return path.isEmpty() ? inode.toString() : path;
    }

    /** The same with the stored names. */
    public String path(InodeId inode) {
        return path(inode, (_, name) -> name);
    }

    public @Nullable CachedDirectory directoryIfPresent(InodeId inode) {
        return directories.getIfPresent(inode);
    }

    public CachedDirectory directory(InodeId inode) {
        if (entries.get() > ENTRIES_MAX) {
            shrink(inode);
        }
        return directories.get(inode, id -> new CachedDirectory(entries));
    }

    /** Makes room, first in directories that were not used for long. */
    private void shrink(InodeId inUse) {
        long wanted = ENTRIES_MAX / 4 * 3L;
        directories.policy().eviction().stream()
                .flatMap(eviction -> eviction.coldest(COLDEST).entrySet().stream())
                .filter(entry -> !entry.getKey().equals(inUse))
                .takeWhile(_ -> entries.get() > wanted)
                .forEach(entry -> entry.getValue().shrink());
        if (entries.get() > ENTRIES_MAX) {
            // Those directories were small. Now shrink any others.
            directories.asMap().entrySet().stream()
                    .filter(entry -> !entry.getKey().equals(inUse))
                    .takeWhile(_ -> entries.get() > wanted)
                    .forEach(entry -> entry.getValue().shrink());
        }
    }

    /** Entries of all directories, for tests. */
    long entryCount() {
        return entries.get();
    }

    /** This mount has just made the directory and holds a lease on it. */
    public void learnNewDirectory(InodeId inode, InodeId parent) {
        directories.put(inode, CachedDirectory.newlyMade(parent, entries));
    }

    /** The names that this mount has listed in a directory under any lease, or null. */
    public @Nullable NameFilter namesSeen(InodeId directory) {
        NameFilter seen = filters.getIfPresent(directory);
        return seen == null || seen.isFull() ? null : seen;
    }

    /** Begins an empty {@link #namesSeen}. */
    public NameFilter beginNamesSeen(InodeId directory) {
        var seen = new NameFilter();
        filters.put(directory, seen);
        return seen;
    }

    /**
     * The server may have lost an entry of this mount that was listed early, and may give its
     * position to another name.
     */
    public void onServerRestarted() {
        filters.invalidateAll();
    }

    public void forgetDirectory(InodeId inode) {
        directories.invalidate(inode);
    }

    /** Drops everything that a lease on the inode covered. */
    public void forget(InodeId inode) {
        forgetInode(inode);
        directories.invalidate(inode);
    }

    public void clear() {
        extras.invalidateAll();
        inodes.invalidateAll();
        filters.invalidateAll();
        directories.invalidateAll();
    }
}
