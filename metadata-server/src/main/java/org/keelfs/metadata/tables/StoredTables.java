package org.keelfs.metadata.tables;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.SessionId;
import org.keelfs.schema.AuditTables;
import org.keelfs.schema.AuthorityTables;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.LinkRow;
import org.keelfs.schema.MonitorTables;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.NodeSetEntry;
import org.keelfs.schema.NodeSetTables;
import org.keelfs.schema.PackTables;
import org.keelfs.schema.RemovalRow;
import org.keelfs.schema.RemovedVolumeRow;
import org.keelfs.schema.RemovedVolumeTables;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.SnapshotTables;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.UsageTables;
import org.keelfs.schema.UserTables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.XattrRow;

/**
 * Implements {@link Tables} over a key space, by converting rows and their keys to and from bytes.
 * It also keeps the secondary indexes up to date, and goes through {@link LayeredKeys} so that
 * snapshots keep the old rows. As thread-safe as its key space.
 */
public final class StoredTables implements Tables {
    private static final byte[] ALL = {};
    private static final byte[] PRESENT = {};

    /** Marks a provisional pin. */
    private static final byte[] PROVISIONAL = {1};

    /** The value under the inode of a pin whose session could read the file. Format 14. */
    private static final byte[] READABLE = {2};

    private final LayeredKeys keys;

    public StoredTables(KeySpace keys) {
        this.keys = new LayeredKeys(keys);
    }

    /** Applies a command as one record: the command, and then the changes of the usage sums. */
    public static <T> T applyRecord(Overlay changes, Function<Tables, T> command) {
        T result = command.apply(new StoredTables(changes));
        new UsageChanges(new StoredUsage(changes)).follow(changes);
        return result;
    }

    /** Empty tables in memory, for tests and the simulator. */
    public static StoredTables inMemory() {
        return new StoredTables(new MemoryKeys());
    }

    /** Whether this is the key of {@link Counter#FORMAT}. */
    public static boolean isFormatKey(Family family, byte[] key) {
        return family == Family.CLUSTER
                && Arrays.equals(key, Keys.counter(Counter.FORMAT.ordinal()));
    }

    /** Decodes the stored value of {@link Counter#FORMAT}. */
    public static int formatIn(byte[] value) {
        return (int) Keys.longAt(value, 0);
    }

    @Override
    public long heldBytes() {
        return keys.base() instanceof Overlay changes ? changes.heldBytes() : 0;
    }

    @Override
    public @Nullable InodeRow inode(InodeId id) {
        byte[] value = keys.get(Family.INODE, Keys.of(id.value()));
        return value == null ? null : RowMessages.inode(id, value);
    }

    @Override
    public List<InodeRow> inodesAfter(InodeId id, int limit) {
        return scan(
                Family.INODE,
                ALL,
                Keys.of(id.value() + 1),
                limit,
                (key, value) -> RowMessages.inode(new InodeId(Keys.longAt(key, 0)), value));
    }

    @Override
    public void putInode(InodeRow row) {
        boolean counts =
                Usage.extraFiles(row) > 0
                        && !(inode(row.id()) instanceof InodeRow old
                                && !old.hasXattrBit(InodeRow.EXTRAS_COUNTED)
                                && Usage.extraFiles(old) >= Usage.extraFiles(row));
        keys.put(
                Family.INODE,
                Keys.of(row.id().value()),
                RowMessages.encode(counts ? row.withExtrasCounted() : row));
    }

    @Override
    public void deleteInode(InodeId id) {
        new StoredLinks(keys).removeLast(id);
        keys.delete(Family.INODE, Keys.of(id.value()));
    }

    @Override
    public @Nullable EntryRow entry(InodeId directory, Name name) {
        byte[] value = keys.get(Family.ENTRY, Keys.of(directory.value(), name.bytes()));
        return value == null ? null : RowMessages.entryByName(name, value);
    }

    @Override
    public List<EntryRow> entriesAfter(InodeId directory, long position, int limit) {
        return scan(
                Family.POSITION,
                Keys.of(directory.value()),
                Keys.of(directory.value(), position + 1),
                limit,
                (key, value) -> RowMessages.entryByPosition(Keys.longAt(key, 8), value));
    }

    @Override
    public @Nullable EntryRow entryAt(InodeId directory, long position) {
        byte[] value = keys.get(Family.POSITION, Keys.of(directory.value(), position));
        return value == null
                ? OldRows.hiddenEntry(directory, position)
                : RowMessages.entryByPosition(position, value);
    }

    @Override
    public List<LinkRow> links(InodeId inode, int limit) {
        return new StoredLinks(keys).of(inode, limit);
    }

    @Override
    public void putEntry(InodeId directory, EntryRow row) {
        var links = new StoredLinks(keys);
        EntryRow replaced = entry(directory, row.name());
        if (replaced != null) {
            links.remove(replaced.inode(), new LinkRow(directory, replaced.position()));
        }
        links.add(row.inode(), new LinkRow(directory, row.position()));
        keys.put(
                Family.ENTRY,
                Keys.of(directory.value(), row.name().bytes()),
                RowMessages.encodeByName(row));
        keys.put(
                Family.POSITION,
                Keys.of(directory.value(), row.position()),
                RowMessages.encodeByPosition(row));
    }

    @Override
    public void deleteEntry(InodeId directory, EntryRow row) {
        new StoredLinks(keys).remove(row.inode(), new LinkRow(directory, row.position()));
        keys.delete(Family.ENTRY, Keys.of(directory.value(), row.name().bytes()));
        keys.delete(Family.POSITION, Keys.of(directory.value(), row.position()));
    }

    @Override
    public byte @Nullable [] xattr(InodeId inode, Name name) {
        return keys.get(Family.XATTR, Keys.of(inode.value(), name.bytes()));
    }

    @Override
    public List<XattrRow> xattrs(InodeId inode, int limit) {
        byte[] prefix = Keys.of(inode.value());
        return scan(
                Family.XATTR,
                prefix,
                prefix,
                limit,
                (key, value) -> new XattrRow(Name.of(Keys.from(key, 8)), value));
    }

    @Override
    public void putXattr(InodeId inode, XattrRow row) {
        keys.put(Family.XATTR, Keys.of(inode.value(), row.name().bytes()), row.value());
    }

    @Override
    public void deleteXattr(InodeId inode, Name name) {
        keys.delete(Family.XATTR, Keys.of(inode.value(), name.bytes()));
    }

    @Override
    public @Nullable ChunkMapEntry mapEntryAt(InodeId inode, long index) {
        byte[] value = keys.get(Family.MAP, Keys.ofChunkAt(inode.value(), index));
        return value == null ? null : RowMessages.mapEntry(index, value);
    }

    @Override
    public List<ChunkMapEntry> chunkMapFrom(InodeId inode, long firstIndex, int limit) {
        return scan(
                Family.MAP,
                Keys.of(inode.value()),
                Keys.ofChunkAt(inode.value(), firstIndex),
                limit,
                (key, value) -> RowMessages.mapEntry(Keys.longAt(key, 8), value));
    }

    @Override
    public void putMapEntry(InodeId inode, ChunkMapEntry entry) {
        keys.put(
                Family.MAP,
                Keys.ofChunkAt(inode.value(), entry.index()),
                RowMessages.encode(entry));
    }

    @Override
    public void deleteChunkAt(InodeId inode, long index) {
        keys.delete(Family.MAP, Keys.ofChunkAt(inode.value(), index));
    }

    @Override
    public @Nullable RemovalRow removal(InodeId inode) {
        byte[] value = keys.get(Family.REMOVAL, Keys.of(inode.value()));
        return value == null ? null : RowMessages.removal(inode, value);
    }

    @Override
    public List<RemovalRow> removalsAfter(InodeId inode, int limit) {
        return scan(
                Family.REMOVAL,
                ALL,
                Keys.of(inode.value() + 1),
                limit,
                (key, value) -> RowMessages.removal(new InodeId(Keys.longAt(key, 0)), value));
    }

    @Override
    public void putRemoval(RemovalRow row) {
        keys.put(Family.REMOVAL, Keys.of(row.inode().value()), RowMessages.encode(row));
    }

    @Override
    public void deleteRemoval(InodeId inode) {
        keys.delete(Family.REMOVAL, Keys.of(inode.value()));
    }

    @Override
    public @Nullable ChunkRow chunk(ChunkId id) {
        byte[] value = keys.get(Family.CHUNK, Keys.of(id.value()));
        return value == null ? null : RowMessages.chunk(id, value);
    }

    @Override
    public List<ChunkRow> chunksAfter(long id, int limit) {
        return scan(
                Family.CHUNK,
                ALL,
                Keys.of(id + 1),
                limit,
                (key, value) -> RowMessages.chunk(new ChunkId(Keys.longAt(key, 0)), value));
    }

    @Override
    public void putChunk(ChunkRow row) {
        new StoredNodeSets(keys).follow(nodeSetEntry(row.id()), NodeSetEntry.of(row));
        keys.put(Family.CHUNK, Keys.of(row.id().value()), RowMessages.encode(row));
    }

    @Override
    public void deleteChunk(ChunkId id) {
        new StoredNodeSets(keys).follow(nodeSetEntry(id), null);
        keys.delete(Family.CHUNK, Keys.of(id.value()));
        putMissing(id, false);
    }

    private @Nullable NodeSetEntry nodeSetEntry(ChunkId id) {
        return chunk(id) instanceof ChunkRow row ? NodeSetEntry.of(row) : null;
    }

    @Override
    public NodeSetTables nodeSets() {
        return new StoredNodeSets(keys);
    }

    @Override
    public @Nullable GarbageRow garbage(ChunkId id) {
        byte[] value = keys.get(Family.GARBAGE, Keys.of(id.value()));
        return value == null ? null : RowMessages.garbage(id, value);
    }

    @Override
    public List<GarbageRow> garbageAfter(long id, int limit) {
        return scan(
                Family.GARBAGE,
                ALL,
                Keys.of(id + 1),
                limit,
                (key, value) -> RowMessages.garbage(new ChunkId(Keys.longAt(key, 0)), value));
    }

    @Override
    public void putGarbage(GarbageRow row) {
        keys.put(Family.GARBAGE, Keys.of(row.chunk().value()), RowMessages.encode(row));
    }

    @Override
    public void deleteGarbage(ChunkId id) {
        keys.delete(Family.GARBAGE, Keys.of(id.value()));
    }

    @Override
    public boolean isPinned(InodeId inode, SessionId session) {
        byte[] key = Keys.of(Keys.PIN_BY_INODE, inode.value(), session.value());
        return keys.get(Family.PIN, key) != null;
    }

    @Override
    public boolean isPinnedByAny(InodeId inode) {
        byte[] prefix = Keys.of(Keys.PIN_BY_INODE, inode.value());
        return !scan(Family.PIN, prefix, prefix, 1, (key, value) -> key).isEmpty();
    }

    @Override
    public List<InodeId> pinsOf(SessionId session, int limit) {
        byte[] prefix = Keys.of(Keys.PIN_BY_SESSION, session.value());
        return scan(
                Family.PIN,
                prefix,
                prefix,
                limit,
                (key, value) -> new InodeId(Keys.longAt(key, 9)));
    }

    @Override
    public @Nullable SessionId sessionInUseAfter(SessionId session) {
        long next = session.value() + 1;
        byte[] pins = {Keys.PIN_BY_SESSION};
        List<SessionId> found = new ArrayList<>();
        found.addAll(
                scan(
                        Family.PIN,
                        pins,
                        Keys.of(Keys.PIN_BY_SESSION, next),
                        1,
                        (key, value) -> new SessionId(Keys.longAt(key, 1))));
        found.addAll(
                scan(
                        Family.REPLY,
                        ALL,
                        Keys.of(next),
                        1,
                        (key, value) -> new SessionId(Keys.longAt(key, 0))));
        return found.stream().min(SessionId::compareTo).orElse(null);
    }

    @Override
    public void markPinReadable(InodeId inode, SessionId session) {
        keys.put(Family.PIN, Keys.of(Keys.PIN_BY_INODE, inode.value(), session.value()), READABLE);
    }

    @Override
    public boolean isPinReadable(InodeId inode, SessionId session) {
        byte[] key = Keys.of(Keys.PIN_BY_INODE, inode.value(), session.value());
        return Arrays.equals(keys.get(Family.PIN, key), READABLE);
    }

    @Override
    public void putPin(InodeId inode, SessionId session) {
        if (!isPinned(inode, session)) {
            keys.put(
                    Family.PIN,
                    Keys.of(Keys.PIN_BY_INODE, inode.value(), session.value()),
                    PRESENT);
        }
        keys.put(Family.PIN, Keys.of(Keys.PIN_BY_SESSION, session.value(), inode.value()), PRESENT);
    }

    @Override
    public void putProvisionalPin(InodeId inode, SessionId session) {
        keys.put(Family.PIN, Keys.of(Keys.PIN_BY_INODE, inode.value(), session.value()), PRESENT);
        keys.put(
                Family.PIN,
                Keys.of(Keys.PIN_BY_SESSION, session.value(), inode.value()),
                PROVISIONAL);
    }

    @Override
    public List<InodeId> provisionalPinsOf(SessionId session) {
        byte[] prefix = Keys.of(Keys.PIN_BY_SESSION, session.value());
        return scan(Family.PIN, prefix, prefix, Integer.MAX_VALUE, Map::entry).stream()
                .filter(pin -> Arrays.equals(pin.getValue(), PROVISIONAL))
                .map(pin -> new InodeId(Keys.longAt(pin.getKey(), 9)))
                .toList();
    }

    @Override
    public void deletePin(InodeId inode, SessionId session) {
        keys.delete(Family.PIN, Keys.of(Keys.PIN_BY_INODE, inode.value(), session.value()));
        keys.delete(Family.PIN, Keys.of(Keys.PIN_BY_SESSION, session.value(), inode.value()));
    }

    @Override
    public @Nullable SessionRow session(SessionId id) {
        byte[] value = keys.get(Family.SESSION, Keys.of(id.value()));
        return value == null ? null : RowMessages.session(id, value);
    }

    @Override
    public List<SessionRow> sessions() {
        return scan(
                Family.SESSION,
                ALL,
                ALL,
                Integer.MAX_VALUE,
                (key, value) -> RowMessages.session(new SessionId(Keys.longAt(key, 0)), value));
    }

    @Override
    public void putSession(SessionRow row) {
        keys.put(Family.SESSION, Keys.of(row.id().value()), RowMessages.encode(row));
    }

    @Override
    public void deleteSession(SessionId id) {
        keys.delete(Family.SESSION, Keys.of(id.value()));
    }

    @Override
    public byte @Nullable [] reply(SessionId session, long sequence) {
        return keys.get(Family.REPLY, Keys.of(session.value(), sequence));
    }

    @Override
    public void putReply(SessionId session, long sequence, byte[] encodedResult) {
        keys.put(Family.REPLY, Keys.of(session.value(), sequence), encodedResult);
    }

    @Override
    public boolean deleteReplies(SessionId session, long first, long end, int limit) {
        if (end - first <= limit) {
            // Delete without checking, which is cheaper because nearly all of these rows exist.
            for (long sequence = first; sequence < end; sequence++) {
                keys.delete(Family.REPLY, Keys.of(session.value(), sequence));
            }
            return false;
        }
        List<byte[]> present =
                scan(
                        Family.REPLY,
                        Keys.of(session.value()),
                        Keys.of(session.value(), first),
                        limit,
                        (key, value) -> key);
        present.removeIf(key -> Keys.longAt(key, 8) >= end);
        present.forEach(key -> keys.delete(Family.REPLY, key));
        return present.size() == limit;
    }

    @Override
    public @Nullable VolumeRow volume(int id) {
        byte[] value = keys.get(Family.CLUSTER, Keys.of(Keys.VOLUME, id));
        if (value != null) {
            return RowMessages.volume(id, value);
        }
        RemovedVolumeRow removed = removedVolumes().get(id);
        return removed == null ? null : removed.volume();
    }

    @Override
    public RemovedVolumeTables removedVolumes() {
        return new StoredRemovedVolumes(keys);
    }

    @Override
    public List<VolumeRow> volumes() {
        return clusterRows(
                Keys.VOLUME, (key, value) -> RowMessages.volume(Keys.intAt(key, 1), value));
    }

    @Override
    public void putVolume(VolumeRow row) {
        keys.put(Family.CLUSTER, Keys.of(Keys.VOLUME, row.id()), RowMessages.encode(row));
    }

    @Override
    public List<NodeRow> nodes() {
        return clusterRows(
                Keys.NODE, (key, value) -> RowMessages.node(new NodeId(Keys.intAt(key, 1)), value));
    }

    @Override
    public @Nullable NodeRow node(NodeId id) {
        byte[] value = keys.get(Family.CLUSTER, Keys.of(Keys.NODE, id.value()));
        return value == null ? null : RowMessages.node(id, value);
    }

    @Override
    public void putNode(NodeRow row) {
        keys.put(Family.CLUSTER, Keys.of(Keys.NODE, row.id().value()), RowMessages.encode(row));
    }

    @Override
    public UserTables users() {
        return new StoredUsers(keys);
    }

    @Override
    public PackTables packs() {
        return new StoredPacks(keys);
    }

    @Override
    public SnapshotTables snapshots() {
        return new StoredSnapshots(keys, this);
    }

    @Override
    public UsageTables usage() {
        return new StoredUsage(keys);
    }

    @Override
    public AuthorityTables authority() {
        return new StoredAuthority(keys);
    }

    @Override
    public List<RevocationRow> revocations() {
        return clusterRows(Keys.REVOCATION, (_, value) -> RowMessages.revocation(value));
    }

    @Override
    public void putRevocation(RevocationRow row) {
        keys.put(Family.CLUSTER, Keys.ofRevocation(row.name()), RowMessages.encode(row));
    }

    @Override
    public long counter(Counter counter) {
        byte[] value = keys.get(Family.CLUSTER, Keys.counter(counter.ordinal()));
        return value == null ? 0 : Keys.longAt(value, 0);
    }

    @Override
    public void putCounter(Counter counter, long value) {
        FsException.require(
                counter != Counter.INODE || value <= InodeId.LIVE_MAX,
                Errno.ENOSPC,
                "the cluster has used all inode numbers");
        keys.put(Family.CLUSTER, Keys.counter(counter.ordinal()), Keys.of(value));
    }

    @Override
    public AuditTables audit() {
        return new StoredAudit(keys);
    }

    @Override
    public MonitorTables monitor() {
        return new StoredMonitor(keys);
    }

    @Override
    public byte @Nullable [] secret() {
        return keys.get(Family.CLUSTER, new byte[] {Keys.SECRET});
    }

    @Override
    public void putSecret(byte[] secret) {
        keys.put(Family.CLUSTER, new byte[] {Keys.SECRET}, secret);
    }

    @Override
    public long markedPosition(long start) {
        byte[] value = keys.get(Family.CLUSTER, Keys.of(Keys.START, start));
        return value == null ? 0 : Keys.longAt(value, 0);
    }

    @Override
    public void putMarkedPosition(long start, long position) {
        keys.put(Family.CLUSTER, Keys.of(Keys.START, start), Keys.of(position));
    }

    @Override
    public boolean isMissing(ChunkId id) {
        return keys.get(Family.CLUSTER, Keys.of(Keys.MISSING, id.value())) != null;
    }

    @Override
    public List<ChunkId> missingAfter(long id, int limit) {
        return scan(
                Family.CLUSTER,
                new byte[] {Keys.MISSING},
                Keys.of(Keys.MISSING, id + 1),
                limit,
                (key, _) -> new ChunkId(Keys.longAt(key, 1)));
    }

    @Override
    public void putMissing(ChunkId id, boolean missing) {
        if (missing) {
            keys.put(Family.CLUSTER, Keys.of(Keys.MISSING, id.value()), PRESENT);
        } else if (isMissing(id)) {
            keys.delete(Family.CLUSTER, Keys.of(Keys.MISSING, id.value()));
        }
    }

    private <R> List<R> clusterRows(byte kind, BiFunction<byte[], byte[], R> decode) {
        byte[] prefix = {kind};
        return scan(Family.CLUSTER, prefix, prefix, Integer.MAX_VALUE, decode);
    }

    private <R> List<R> scan(
            Family family,
            byte[] prefix,
            byte[] from,
            int limit,
            BiFunction<byte[], byte[], R> row) {
        List<R> rows = new ArrayList<>();
        if (limit > 0) {
            keys.scan(
                    family,
                    prefix,
                    from,
                    (key, value) -> {
                        rows.add(row.apply(key, value));
                        return rows.size() < limit;
                    });
        }
        return rows;
    }
}
