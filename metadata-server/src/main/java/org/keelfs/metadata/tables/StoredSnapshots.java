package org.keelfs.metadata.tables;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.metadata.tables.PastRows.RowKey;
import org.keelfs.metadata.tables.PastRows.RowVersion;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Chunks;
import org.keelfs.namespace.SectorCount;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.ScheduleRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.SnapshotTables;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.proto.Rows;

/** {@link SnapshotTables} over a key space. As thread-safe as the key space. */
final class StoredSnapshots implements SnapshotTables {
    /**
     * Memory limit for the rows of one deletion step. A single extended attribute may take 64 KiB.
     */
    private static final int STEP_BYTES = 4 << 20;

    private final LayeredKeys layered;
    private final KeySpace keys;
    private final PastRows past;
    private final Tables tables;

    StoredSnapshots(LayeredKeys layered, Tables tables) {
        this.layered = layered;
        this.keys = layered.base();
        this.past = new PastRows(keys);
        this.tables = tables;
    }

    private static byte[] keyOf(int volume, int number) {
        return ByteBuffer.allocate(1 + 2 * Integer.BYTES)
                .put(Keys.SNAPSHOT)
                .putInt(volume)
                .putInt(number)
                .array();
    }

    static List<SnapshotRow> rowsOf(KeySpace keys, int volume) {
        return rows(keys, Keys.of(Keys.SNAPSHOT, volume));
    }

    private static List<SnapshotRow> rows(KeySpace keys, byte[] prefix) {
        List<SnapshotRow> rows = new ArrayList<>();
        keys.scan(
                Family.CLUSTER,
                prefix,
                prefix,
                (key, value) -> {
                    Rows.Snapshot in = RowMessages.parse(Rows.Snapshot.parser(), value);
                    return rows.add(
                            new SnapshotRow(
                                    Keys.intAt(key, 1),
                                    Keys.intAt(key, 1 + Integer.BYTES),
                                    in.getName(),
                                    in.getCreatedMs(),
                                    in.getDeleting(),
                                    in.getScheduled(),
                                    in.getCall().toByteArray(),
                                    in.getHoldsList()));
                });
        return rows;
    }

    @Override
    public List<SnapshotRow> of(int volume) {
        return rowsOf(keys, volume);
    }

    @Override
    public List<SnapshotRow> all() {
        return rows(keys, new byte[] {Keys.SNAPSHOT});
    }

    @Override
    public int lastNumber(int volume) {
        return LayerList.of(keys, volume).lastNumber();
    }

    @Override
    public int drawNumbers(int volume, int count, Set<Integer> avoided) {
        LayerList layers = LayerList.of(keys, volume);
        int end = SnapshotRow.numberMax(tables) + 1;
        int last = Math.min(layers.lastNumber() + count, end);
        while (last < end
                && (layers.isTaken(InodeId.slotOf(last))
                        || avoided.contains(InodeId.slotOf(last)))) {
            last++;
        }
        LayerList.put(keys, volume, last, layers.changedMs(), of(volume));
        return last;
    }

    @Override
    public void add(SnapshotRow row) {
        LayerList layers = LayerList.of(keys, row.volume());
        Invariant.check(row.number() > layers.top(), "snapshot %s is not the newest", row.number());
        Invariant.check(
                !layers.isTaken(InodeId.slotOf(row.number())),
                "the slot of snapshot %s is taken",
                row.number());
        put(
                row.volume(),
                row.number(),
                Rows.Snapshot.newBuilder()
                        .setName(row.name())
                        .setCreatedMs(row.createdMs())
                        .setScheduled(row.scheduled())
                        .setCall(ByteString.copyFrom(row.call()))
                        .addAllHolds(row.holds())
                        .addAllAbsent(
                                tables.sessions().stream()
                                        .filter(
                                                session ->
                                                        session.volume() == row.volume()
                                                                && session.isSuspended())
                                        .map(session -> session.id().value())
                                        .toList()));
        if (row.isHidden()) {
            tables.addTo(Counter.HIDDEN_SNAPSHOTS, 1);
        }
        tables.addTo(Counter.SNAPSHOTS, 1);
        onChanged(row.volume(), row.createdMs());
    }

    @Override
    public boolean wasAbsent(int volume, int number, SessionId session) {
        return stored(volume, number) instanceof Rows.Snapshot value
                && value.getAbsentList().contains(session.value());
    }

    private void put(int volume, int number, Rows.Snapshot.Builder value) {
        keys.put(Family.CLUSTER, keyOf(volume, number), value.build().toByteArray());
    }

    private Rows.@Nullable Snapshot stored(int volume, int number) {
        byte[] value = keys.get(Family.CLUSTER, keyOf(volume, number));
        return value == null ? null : RowMessages.parse(Rows.Snapshot.parser(), value);
    }

    /**
     * Updates the layer list. Its change time always increases, because NFS clients keep their
     * cached listing of {@code .snapshots} while that time is unchanged.
     */
    private void onChanged(int volume, long nowMs) {
        LayerList layers = LayerList.of(keys, volume);
        LayerList.put(
                keys,
                volume,
                layers.lastNumber(),
                Math.max(nowMs, layers.changedMs() + 1),
                of(volume));
    }

    @Override
    public void beginDeletion(SnapshotRow row, long nowMs) {
        if (stored(row.volume(), row.number()) instanceof Rows.Snapshot value
                && !value.getDeleting()) {
            put(row.volume(), row.number(), value.toBuilder().setDeleting(true));
            onChanged(row.volume(), nowMs);
        }
    }

    @Override
    public void hideOrDelete(SnapshotRow row, long nowMs) {
        List<Long> holds =
                of(row.volume()).stream()
                        .filter(later -> later.number() > row.number() && later.isHeld())
                        .flatMap(later -> later.holds().stream())
                        .distinct()
                        .toList();
        if (holds.isEmpty()) {
            beginDeletion(row, nowMs);
        } else if (row.isVisible()
                && stored(row.volume(), row.number()) instanceof Rows.Snapshot value) {
            put(row.volume(), row.number(), value.toBuilder().addAllHolds(holds));
            tables.addTo(Counter.HIDDEN_SNAPSHOTS, 1);
            onChanged(row.volume(), nowMs);
        }
    }

    @Override
    public boolean isUnchanged(SnapshotRow row) {
        List<RowKey> saved = new ArrayList<>();
        for (SnapshotRow layer : of(row.volume())) {
            if (layer.number() >= row.number()) {
                past.forEachInLayer(
                        row.volume(), layer.number(), new byte[0], key -> !saved.add(key));
            }
        }
        return saved.isEmpty();
    }

    @Override
    public long heldBytes(SnapshotRow row) {
        int chunkBytes =
                tables.volume(row.volume()) instanceof VolumeRow volume ? volume.chunkBytes() : 0;
        var held =
                new Object() {
                    long bytes;
                    long leftOfFile;
                    @Nullable InodeId file;
                };
        forEachSavedChunk(
                row,
                (file, _) -> {
                    if (!file.equals(held.file)) {
                        held.file = file;
                        held.leftOfFile = spaceOf(file, row.number());
                    }
                    long bytes = Math.min(held.leftOfFile, chunkBytes);
                    held.bytes += bytes;
                    held.leftOfFile -= bytes;
                });
        return held.bytes;
    }

    @Override
    public long spaceOf(InodeId file, int snapshot) {
        if (!(past.get(RowKey.ofInode(file), snapshot) instanceof byte[] value)) {
            return 0;
        }
        InodeRow then = RowMessages.inode(file, value);
        long sectors =
                then.hasXattrBit(InodeRow.SECTORS_CONFIRMED)
                        ? then.attributes().allocatedSectors()
                        : SectorCount.ofSize(then.attributes().size());
        return sectors * SectorRun.SECTOR_BYTES;
    }

    @Override
    public void dropSaved(int volume, ChunkPosition at, ChunkId chunk) {
        var row = new RowKey(Family.MAP, Keys.ofChunkAt(at.inode().value(), at.index()));
        List<RowVersion> versions = new ArrayList<>();
        past.forEachFrom(row, 0, versions::add);
        for (RowVersion version : versions) {
            if (version.value() instanceof byte[] value
                    && RowMessages.mapEntry(0, value).chunk().equals(chunk)) {
                past.put(volume, row, new RowVersion(version.layer(), null));
                Chunks.release(tables, chunk);
            }
        }
    }

    @Override
    public byte[] backups() {
        return Objects.requireNonNullElse(
                keys.get(Family.CLUSTER, new byte[] {Keys.BACKUPS}), new byte[0]);
    }

    @Override
    public void putBackups(byte[] state) {
        keys.put(Family.CLUSTER, new byte[] {Keys.BACKUPS}, state);
    }

    /**
     * Deletes the next rows of a layer, starting at a stored cursor, which avoids scanning over
     * already deleted keys. The cursor misses nothing, because a layer that is being deleted gets
     * no new rows.
     */
    @Override
    public boolean deleteStep(int volume, int number, int rowsMax) {
        Rows.Snapshot value = stored(volume, number);
        if (value == null) {
            return true;
        }
        Invariant.check(value.getDeleting(), "snapshot %s is not being deleted", number);
        LayerList layers = LayerList.of(keys, volume);
        List<RowKey> rows = new ArrayList<>();
        past.forEachInLayer(
                volume,
                number,
                value.getCursor().toByteArray(),
                row -> rows.add(row) && rows.size() <= rowsMax);
        for (int i = 0; i < rows.size(); i++) {
            if (i == rowsMax || (i > 0 && tables.heldBytes() >= STEP_BYTES)) {
                put(
                        volume,
                        number,
                        value.toBuilder()
                                .setCursor(ByteString.copyFrom(PastRows.cursorOf(rows.get(i)))));
                return false;
            }
            moveOrDrop(layers, rows.get(i), number);
        }
        keys.delete(Family.CLUSTER, keyOf(volume, number));
        tables.addTo(Counter.SNAPSHOTS, -1);
        if (value.getHoldsCount() > 0) {
            tables.addTo(Counter.HIDDEN_SNAPSHOTS, -1);
        }
        LayerList.put(keys, volume, layers.lastNumber(), layers.changedMs(), of(volume));
        return true;
    }

    /**
     * Moves a row version to the next older snapshot if that snapshot depends on it, and drops it
     * otherwise.
     */
    private void moveOrDrop(LayerList layers, RowKey row, int layer) {
        byte[] value = Objects.requireNonNull(past.in(row, layer)).value();
        int older = layers.livingUpTo(layer);
        boolean isRead =
                older != 0
                        && Objects.requireNonNull(past.firstFrom(row, older)).layer() == layer
                        && (row.family() == Family.INODE || past.has(row.owner(), older, layers));
        past.delete(layers.volume(), row, layer);
        if (isRead && (value != null || past.get(row, older) != null)) {
            past.put(layers.volume(), row, new RowVersion(older, value));
        } else if (value != null && row.family() == Family.MAP) {
            Chunks.release(tables, RowMessages.mapEntry(0, value).chunk());
        }
    }

    @Override
    public boolean shares(InodeId inode, long index) {
        return inode.isInSnapshot()
                || layered.wouldSave(new RowKey(Family.MAP, Keys.ofChunkAt(inode.value(), index)));
    }

    @Override
    public void forEachSavedChunk(SnapshotRow row, BiConsumer<InodeId, ChunkMapEntry> action) {
        past.forEachInLayer(
                row.volume(),
                row.number(),
                new byte[0],
                key -> {
                    if (key.family() == Family.MAP
                            && past.in(key, row.number()) instanceof RowVersion version
                            && version.value() instanceof byte[] value) {
                        action.accept(
                                key.owner(),
                                RowMessages.mapEntry(Keys.longAt(key.key(), Long.BYTES), value));
                    }
                    return true;
                });
    }

    @Override
    public @Nullable InodeId forEachSavedInode(
            int volume, int from, int to, InodeId after, SavedInodeVisitor visitor) {
        return new LayerMerge(tables, past, volume, from, to).forEach(after, visitor);
    }

    @Override
    public @Nullable InodeId holderOf(ChunkPosition at, ChunkId chunk) {
        List<InodeId> found = new ArrayList<>();
        past.forEachFrom(
                new RowKey(Family.MAP, Keys.ofChunkAt(at.inode().value(), at.index())),
                0,
                version -> {
                    InodeId old = at.inode().inSnapshot(version.layer());
                    if (chunk.equals(tables.chunkAt(old, at.index()))) {
                        found.add(old);
                    }
                    return found.isEmpty();
                });
        return found.isEmpty() ? null : found.getFirst();
    }

    @Override
    public List<String> check(Runnable onRow) {
        return new LayerCheck(keys, all(), onRow).run();
    }

    @Override
    public @Nullable ScheduleRow schedule(int volume) {
        byte[] value = keys.get(Family.CLUSTER, Keys.of(Keys.SCHEDULE, volume));
        return value == null ? null : scheduleOf(volume, value);
    }

    @Override
    public List<ScheduleRow> schedules() {
        List<ScheduleRow> rows = new ArrayList<>();
        byte[] prefix = {Keys.SCHEDULE};
        keys.scan(
                Family.CLUSTER,
                prefix,
                prefix,
                (key, value) -> rows.add(scheduleOf(Keys.intAt(key, 1), value)));
        return rows;
    }

    private static ScheduleRow scheduleOf(int volume, byte[] value) {
        Rows.Schedule in = RowMessages.parse(Rows.Schedule.parser(), value);
        return new ScheduleRow(volume, in.getKeep(), in.getFailure());
    }

    @Override
    public void putSchedule(ScheduleRow row) {
        keys.put(
                Family.CLUSTER,
                Keys.of(Keys.SCHEDULE, row.volume()),
                Rows.Schedule.newBuilder()
                        .setKeep(row.keep())
                        .setFailure(row.failure())
                        .build()
                        .toByteArray());
    }

    @Override
    public byte[] mirror(int volume) {
        return Objects.requireNonNullElse(
                keys.get(Family.CLUSTER, Keys.of(Keys.MIRROR, volume)), new byte[0]);
    }

    @Override
    public void putMirror(int volume, byte[] state) {
        if (state.length == 0) {
            keys.delete(Family.CLUSTER, Keys.of(Keys.MIRROR, volume));
            keys.delete(Family.CLUSTER, Keys.of(Keys.MIRROR_POLICY, volume));
        } else {
            keys.put(Family.CLUSTER, Keys.of(Keys.MIRROR, volume), state);
        }
    }

    @Override
    public byte[] mirrorPolicy(int volume) {
        return Objects.requireNonNullElse(
                keys.get(Family.CLUSTER, Keys.of(Keys.MIRROR_POLICY, volume)), new byte[0]);
    }

    @Override
    public void putMirrorPolicy(int volume, byte[] policy) {
        keys.put(Family.CLUSTER, Keys.of(Keys.MIRROR_POLICY, volume), policy);
    }

    @Override
    public void deleteSchedule(int volume) {
        keys.delete(Family.CLUSTER, Keys.of(Keys.SCHEDULE, volume));
    }
}
