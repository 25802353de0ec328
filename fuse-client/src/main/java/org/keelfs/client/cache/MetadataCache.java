package org.keelfs.client.cache;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.RemovalCause;
import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.BinaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.RestartProto.SeenName;

/**
 * The mount's cache of attributes, xattrs and directory entries, which saves round trips to the
 * metadata server. It is filled under leases and invalidated by lease recalls. The cache itself
 * knows nothing about leases, so its readers must make sure that they hold one. Thread-safe, and
 * all of its parts are bounded.
 */
public final class MetadataCache {
    /** How many inodes' last known names are remembered, at about 150 bytes each. */
    static final int LAST_SEEN_MAX = 50_000;

    /**
     * How many removed inodes are remembered, because an application may still have them open.
     * About 150 bytes each.
     */
    private static final int REMOVED_MAX = 1_000;

    /** Longer paths are shown without their beginning. */
    private static final int DEPTH_MAX = 40;

    /**
     * The maximum number of entries in all directories together, at about 250 bytes of heap each.
     * This limits a walk through a tree of any size to at most a sixth of the heap.
     */
    static final int ENTRIES_MAX =
            (int) Math.min(250_000, Runtime.getRuntime().maxMemory() / 6 / 250);

    /** Directories to shrink at a time when there are too many entries. */
    private static final int COLDEST = 64;

    /** Heap for all xattrs and symlink targets. One inode may have 256 KiB of xattrs. */
    private static final long EXTRA_BYTES_MAX = 32 << 20;

    private final AtomicLong entries = new AtomicLong();
    private final Cache<InodeId, CachedInode> inodes;
    private final Cache<InodeId, CachedDirectory> directories;

    /**
     * The {@link CachedInode#extraBytes} of the inodes that have any. An inode that is evicted from
     * here keeps its attributes, because the users of its lease need them.
     */
    private final Cache<InodeId, Integer> extras;

    /**
     * Where each inode was last seen, in LRU order. This is not a Caffeine cache, because a full
     * one prefers frequently used entries to new ones, whereas an application that walks a tree
     * needs the new ones. Guarded by itself.
     */
    private final ScatteredReads scatteredReads;

    private final Map<InodeId, LastSeen> lastSeen = BoundedMap.lru(LAST_SEEN_MAX);

    private final Cache<InodeId, RemovedInode> removed;
    private final MountRecord record;

    private record RemovedInode(Attributes last, Cell recorded) {}

    /**
     * The directory entry at which an inode was last seen. It may be out of date, so it serves only
     * for messages and guesses.
     */
    public record LastSeen(InodeId parent, Name name) {}

    /**
     * @param inodesMax inodes to cache: about 400 bytes each here, and 600 more with entry, lease
     *     and state
     * @param directoriesMax directories to cache
     * @param record keeps the removed inodes for a successor
     */
    public MetadataCache(long inodesMax, long directoriesMax, MountRecord record) {
        this.record = record;
        this.scatteredReads = new ScatteredReads(inodesMax / 4);
        this.inodes = bounded(inodesMax).build();
        this.extras =
                Caffeine.newBuilder()
                        .maximumWeight(EXTRA_BYTES_MAX)
                        .weigher((InodeId _, Integer bytes) -> bytes)
                        .evictionListener((inode, _, _) -> dropExtras(inode))
                        .executor(Runnable::run)
                        .build();
        this.removed =
                bounded(REMOVED_MAX)
                        .removalListener(
                                (@Nullable InodeId _,
                                        @Nullable RemovedInode gone,
                                        RemovalCause _) -> {
                                    if (gone != null) {
                                        gone.recorded.clear();
                                    }
                                })
                        .build();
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

    public ScatteredReads scatteredReads() {
        return scatteredReads;
    }

    /**
     * Returns the builder of a bounded cache that evicts on the calling thread, because waking
     * another thread costs more than the eviction.
     */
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
     * Stores a change that this mount made under a WRITE lease, which is always the newest version.
     * Keeps the known xattrs and symlink target if the new value has none.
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

    /** Whether an inode is cached, and has the link count 0. */
    public boolean hasNoLink(InodeId inode) {
        return inode(inode) instanceof CachedInode known && known.attributes().linkCount() == 0;
    }

    /** Remembers an inode that this mount removed, with link count 0. */
    public void sawRemoved(Attributes last) {
        Cell cell = record.cell();
        cell.set(new Fact.Removed(AttributesCodec.encode(last)));
        removed.put(last.inode(), new RemovedInode(last.withLinkCount(0), cell));
    }

    /** Returns the last attributes of an inode that this mount removed recently, or null. */
    public @Nullable Attributes removed(InodeId inode) {
        return removed.getIfPresent(inode) instanceof RemovedInode known ? known.last : null;
    }

    public void sawAt(InodeId inode, InodeId parent, Name name) {
        synchronized (lastSeen) {
            lastSeen.put(inode, new LastSeen(parent, name));
        }
    }

    /** Remembers a name that {@link #namesOf} has returned in another process. */
    public void sawAt(SeenName seen) {
        sawAt(
                new InodeId(seen.getInode()),
                new InodeId(seen.getParent()),
                Name.of(seen.getName().toByteArray()));
    }

    /** The last known names of these inodes and of their ancestors. */
    public List<SeenName> namesOf(Collection<InodeId> inodes) {
        Set<InodeId> named = new HashSet<>();
        List<SeenName> names = new ArrayList<>();
        for (InodeId inode : inodes) {
            for (InodeId at = inode;
                    named.add(at) && lastSeen(at) instanceof LastSeen seen;
                    at = seen.parent) {
                names.add(
                        SeenName.newBuilder()
                                .setInode(at.value())
                                .setParent(seen.parent.value())
                                .setName(ByteString.copyFrom(seen.name.bytes()))
                                .build());
            }
        }
        return names;
    }

    public @Nullable LastSeen lastSeen(InodeId inode) {
        synchronized (lastSeen) {
            return lastSeen.get(inode);
        }
    }

    /**
     * Returns the path of an inode within the volume for use in messages, or its number if no name
     * is remembered.
     *
     * @param shown converts a directory and a stored name into the name to show to users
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

    /**
     * Returns the path of an inode with the names in their stored form, or its number if no name is
     * remembered.
     */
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

    /**
     * Evicts entries, starting with the directories that have not been used for the longest time.
     */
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

    /** Records a directory that this mount has just created and holds a lease on. */
    public void learnNewDirectory(InodeId inode, InodeId parent) {
        directories.put(inode, CachedDirectory.newlyMade(parent, entries));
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

        directories.invalidateAll();
    }
}
