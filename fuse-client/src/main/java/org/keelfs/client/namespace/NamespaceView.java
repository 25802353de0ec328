package org.keelfs.client.namespace;

import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.cache.CachedDirectory;
import org.keelfs.client.cache.CachedDirectory.Child;
import org.keelfs.client.cache.CachedDirectory.Listed;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Xattrs;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.PackTables;
import org.keelfs.schema.RemovalRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.XattrRow;

/**
 * Presents the mount's cache as the server's namespace tables, so that one run of commands can
 * execute locally. Reading a row that is not known under a lease throws {@link NotKnown}, and so
 * does a change without a WRITE lease. Changes are buffered and reach the cache in {@link #commit}.
 * Confined to one thread, under the writer's lock.
 *
 * <p>Chunks are not known here; commands drop them, but no outcome depends on them. Pins of other
 * sessions are not known either, so an inode that only such a pin keeps alive appears deleted to
 * this mount.
 */
final class NamespaceView implements NamespaceTables {
    private final MetadataCache cache;
    private final KnownRows known;
    private final VolumeRow volume;
    private final Set<InodeId> pinsBefore;

    /** Whether parents of directories must be known: a rename to another directory checks them. */
    private final boolean walksUp;

    private final Map<InodeId, @Nullable InodeRow> inodes = new LinkedHashMap<>();
    private final Map<InodeId, Map<Name, EntryRow>> added = new LinkedHashMap<>();
    private final Map<InodeId, Map<Name, EntryRow>> removed = new LinkedHashMap<>();
    private final Map<InodeId, Map<Name, byte[]>> xattrs = new LinkedHashMap<>();
    private final Map<InodeId, Boolean> pins = new LinkedHashMap<>();
    private final Set<InodeId> touched = new LinkedHashSet<>();
    private SessionRow session;
    private final @Nullable InodeId created;

    /**
     * Creates the view for one run.
     *
     * @param session the session, with its unused inode numbers
     * @param pinsBefore inodes that this session has pinned
     * @param created number that a command of this run gives to a new inode, or null
     */
    NamespaceView(
            MetadataCache cache,
            KnownRows known,
            VolumeRow volume,
            SessionRow session,
            Set<InodeId> pinsBefore,
            @Nullable InodeId created,
            boolean walksUp) {
        this.cache = cache;
        this.known = known;
        this.volume = volume;
        this.session = session;
        this.pinsBefore = pinsBefore;
        this.created = created;
        this.walksUp = walksUp;
    }

    private void require(boolean isKnown) {
        if (!isKnown) {
            throw NotKnown.INSTANCE;
        }
    }

    private void requireWrite(InodeId id) {
        touched.add(id);
        require(id.equals(created) || known.covers(id, LeaseMode.WRITE));
    }

    // ---- inodes

    @Override
    public @Nullable InodeRow inode(InodeId id) {
        if (inodes.containsKey(id)) {
            return inodes.get(id);
        }
        touched.add(id);
        require(known.covers(id, LeaseMode.READ));
        CachedInode cached = cache.inode(id);
        Map<Name, byte[]> all = cached == null ? null : cached.xattrs();
        if (cached == null || all == null) {
            throw NotKnown.INSTANCE;
        }
        Attributes a = cached.attributes();
        // Only the server knows whether a file without links may be linked again.
        require(a.linkCount() > 0);
        CachedDirectory directory = a.isDirectory() ? cache.directoryIfPresent(id) : null;
        InodeId parent = directory == null ? null : directory.parent();
        require(!walksUp || !a.isDirectory() || parent != null);
        byte[] target = cached.symlinkTarget();
        return new InodeRow(
                a,
                volume.id(),
                parent == null ? new InodeId(0) : parent,
                directory == null ? 0 : directory.nextPosition(),
                0,
                Xattrs.bitsOf(all.keySet()),
                bytesOf(all),
                target == null ? InodeRow.NO_TARGET : target,
                false);
    }

    private static int bytesOf(Map<Name, byte[]> all) {
        int bytes = 0;
        for (Map.Entry<Name, byte[]> xattr : all.entrySet()) {
            bytes += xattr.getKey().length() + xattr.getValue().length;
        }
        return bytes;
    }

    @Override
    public void putInode(InodeRow row) {
        requireWrite(row.id());
        inodes.put(row.id(), row);
    }

    @Override
    public void deleteInode(InodeId id) {
        requireWrite(id);
        inodes.put(id, null);
    }

    // ---- entries

    private CachedDirectory directory(InodeId id) {
        touched.add(id);
        require(known.covers(id, LeaseMode.READ));
        CachedDirectory directory = cache.directoryIfPresent(id);
        if (directory == null) {
            throw NotKnown.INSTANCE;
        }
        return directory;
    }

    @Override
    public @Nullable EntryRow entry(InodeId id, Name name) {
        Map<Name, EntryRow> put = added.get(id);
        EntryRow changed = put == null ? null : put.get(name);
        if (changed != null) {
            return changed;
        }
        if (isRemoved(id, name)) {
            return null;
        }
        Child child = directory(id).find(name);
        if (child == null) {
            throw NotKnown.INSTANCE;
        }
        if (CachedDirectory.isAbsence(child)) {
            return null;
        }
        require(child.position() > 0);
        return new EntryRow(name, child.inode(), child.type(), child.position());
    }

    private boolean isRemoved(InodeId id, Name name) {
        Map<Name, EntryRow> gone = removed.get(id);
        return gone != null && gone.containsKey(name);
    }

    /** Commands only ask whether a directory has any entry. */
    @Override
    public List<EntryRow> entriesAfter(InodeId id, long position, int limit) {
        require(position == 0 && limit == 1 && !added.containsKey(id) && !removed.containsKey(id));
        CachedDirectory directory = directory(id);
        Listed first = directory.after(0);
        require(first != null || directory.isComplete());
        if (first == null) {
            return List.of();
        }
        Child child = first.child();
        return List.of(new EntryRow(first.name(), child.inode(), child.type(), child.position()));
    }

    @Override
    public void putEntry(InodeId id, EntryRow row) {
        requireWrite(id);
        // A new entry has no position when the directory's counter is unknown.
        require(row.position() > 0);
        added.computeIfAbsent(id, _ -> new LinkedHashMap<>()).put(row.name(), row);
        Map<Name, EntryRow> gone = removed.get(id);
        if (gone != null) {
            gone.remove(row.name());
        }
    }

    @Override
    public void deleteEntry(InodeId id, EntryRow row) {
        requireWrite(id);
        removed.computeIfAbsent(id, _ -> new LinkedHashMap<>()).put(row.name(), row);
        Map<Name, EntryRow> put = added.get(id);
        if (put != null) {
            put.remove(row.name());
        }
    }

    // ---- extended attributes

    private Map<Name, byte[]> xattrsOf(InodeId id) {
        Map<Name, byte[]> changed = xattrs.get(id);
        if (changed != null) {
            return changed;
        }
        if (id.equals(created)) {
            return Map.of();
        }
        touched.add(id);
        require(known.covers(id, LeaseMode.READ));
        CachedInode cached = cache.inode(id);
        Map<Name, byte[]> all = cached == null ? null : cached.xattrs();
        if (all == null) {
            throw NotKnown.INSTANCE;
        }
        return all;
    }

    @Override
    public byte @Nullable [] xattr(InodeId id, Name name) {
        return xattrsOf(id).get(name);
    }

    @Override
    public List<XattrRow> xattrs(InodeId id, int limit) {
        return new TreeMap<>(xattrsOf(id))
                .entrySet().stream()
                        .limit(limit)
                        .map(xattr -> new XattrRow(xattr.getKey(), xattr.getValue()))
                        .toList();
    }

    private Map<Name, byte[]> changing(InodeId id) {
        requireWrite(id);
        Map<Name, byte[]> before = xattrsOf(id);
        return xattrs.computeIfAbsent(id, _ -> new LinkedHashMap<>(before));
    }

    @Override
    public void putXattr(InodeId id, XattrRow row) {
        changing(id).put(row.name(), row.value());
    }

    @Override
    public void deleteXattr(InodeId id, Name name) {
        changing(id).remove(name);
    }

    // ---- pins, session, volume

    @Override
    public boolean isPinned(InodeId id, SessionId by) {
        Boolean changed = pins.get(id);
        return changed != null ? changed : pinsBefore.contains(id);
    }

    @Override
    public boolean isPinnedByAny(InodeId id) {
        return isPinned(id, session.id());
    }

    @Override
    public void putPin(InodeId id, SessionId by) {
        pins.put(id, true);
    }

    @Override
    public void deletePin(InodeId id, SessionId by) {
        pins.put(id, false);
    }

    @Override
    public SessionRow session(SessionId id) {
        return session;
    }

    @Override
    public void putSession(SessionRow row) {
        session = row;
    }

    @Override
    public VolumeRow volume(int id) {
        return volume;
    }

    // ---- rows that no outcome shows

    @Override
    public @Nullable ChunkMapEntry mapEntryAt(InodeId inode, long index) {
        throw NotKnown.INSTANCE;
    }

    @Override
    public List<ChunkMapEntry> chunkMapFrom(InodeId inode, long firstIndex, int limit) {
        return List.of();
    }

    @Override
    public long counter(Counter counter) {
        require(counter != Counter.INODE);
        return 0;
    }

    @Override
    public void putCounter(Counter counter, long value) {
        require(counter != Counter.INODE);
    }

    @Override
    public void putMapEntry(InodeId inode, ChunkMapEntry entry) {
        throw NotKnown.INSTANCE;
    }

    @Override
    public void deleteChunkAt(InodeId inode, long index) {
        throw NotKnown.INSTANCE;
    }

    @Override
    public @Nullable RemovalRow removal(InodeId inode) {
        return null;
    }

    @Override
    public void putRemoval(RemovalRow row) {
        // The server removes the rest of an inode.
    }

    @Override
    public @Nullable ChunkRow chunk(ChunkId id) {
        throw NotKnown.INSTANCE;
    }

    @Override
    public void putChunk(ChunkRow row) {
        throw NotKnown.INSTANCE;
    }

    @Override
    public void deleteChunk(ChunkId id) {
        throw NotKnown.INSTANCE;
    }

    @Override
    public void putGarbage(GarbageRow row) {
        throw NotKnown.INSTANCE;
    }

    // ---- the end of a run

    /** Inodes that the run read or changed. */
    List<InodeId> touched() {
        return List.copyOf(touched);
    }

    /** The session with its unused inode numbers. */
    SessionRow session() {
        return session;
    }

    /** Inodes that the run pinned (true) or unpinned (false). */
    Map<InodeId, Boolean> pinsChanged() {
        return pins;
    }

    /** Writes the changes into the cache. */
    void commit() {
        inodes.forEach(this::commitInode);
        Set<InodeId> directories = new LinkedHashSet<>(added.keySet());
        directories.addAll(removed.keySet());
        directories.forEach(this::commitEntries);
    }

    private void commitInode(InodeId id, @Nullable InodeRow row) {
        if (row == null) {
            cache.forget(id);
            return;
        }
        Map<Name, byte[]> changed = xattrs.get(id);
        boolean made = id.equals(created);
        byte[] target = row.target().length == 0 ? null : row.target();
        cache.replace(
                new CachedInode(
                        row.attributes(), changed == null && made ? Map.of() : changed, target));
        if (row.isDirectory() && made) {
            cache.learnNewDirectory(id, row.parent());
        } else if (row.isDirectory() && row.parent().value() != 0) {
            CachedDirectory directory = cache.directoryIfPresent(id);
            if (directory != null) {
                directory.learnParent(row.parent());
            }
        }
    }

    private void commitEntries(InodeId id) {
        CachedDirectory directory = cache.directory(id);
        InodeRow row = inodes.get(id);
        directory.beginChange();
        try {
            removed.getOrDefault(id, Map.of()).keySet().forEach(directory::putAbsence);
            added.getOrDefault(id, Map.of())
                    .forEach(
                            (name, e) -> {
                                directory.put(name, new Child(e.inode(), e.type(), e.position()));
                                cache.sawAt(e.inode(), id, name);
                            });
            if (row != null) {
                directory.nextPosition(row.nextPosition());
            }
        } finally {
            directory.endChange();
        }
        CachedDirectory now = cache.directoryIfPresent(id);
        if (now != null && now != directory) {
            // The directory was read from the server in the meantime, possibly before the change.
            cache.forgetDirectory(id);
        }
    }

    @Override
    public PackTables packs() {
        throw NotKnown.INSTANCE;
    }
}
