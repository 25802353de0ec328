package org.keelfs.metadata.tables;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.schema.RemovedVolumeRow;
import org.keelfs.schema.RemovedVolumeTables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.proto.Rows;

/**
 * Implements {@link RemovedVolumeTables} over a key space. Every kind of row that belongs to a
 * volume, but not to one of its inodes, must be listed here so that it is deleted with the volume.
 * As thread-safe as the key space.
 */
record StoredRemovedVolumes(KeySpace keys) implements RemovedVolumeTables {
    /** Kinds of the family CLUSTER with the key "user or group / name of the volume". */
    private static final byte[] BY_NAME = {Keys.ROLE, Keys.SLOT};

    /**
     * Kinds of the family CLUSTER whose key begins with the id of the volume, in the order of their
     * deletion.
     */
    private static final byte[] BY_ID = {
        Keys.QUOTA, Keys.CARRY, Keys.USAGE, Keys.SESSIONS_MAX, Keys.LAYERS, Keys.REMOVED_VOLUME
    };

    private static final byte[] ALL = {Keys.REMOVED_VOLUME};

    @Override
    public @Nullable RemovedVolumeRow get(int volume) {
        byte[] key = Keys.of(Keys.REMOVED_VOLUME, volume);
        byte[] value = keys.get(Family.CLUSTER, key);
        return value == null ? null : rowOf(key, value);
    }

    @Override
    public List<RemovedVolumeRow> all() {
        List<RemovedVolumeRow> rows = new ArrayList<>();
        keys.scan(Family.CLUSTER, ALL, ALL, (key, value) -> rows.add(rowOf(key, value)));
        return rows;
    }

    @Override
    public @Nullable RemovedVolumeRow next(int after) {
        List<RemovedVolumeRow> rows = new ArrayList<>();
        keys.scan(
                Family.CLUSTER,
                ALL,
                Keys.of(Keys.REMOVED_VOLUME, after + 1),
                (key, value) -> {
                    rows.add(rowOf(key, value));
                    return false;
                });
        if (rows.isEmpty()) {
            return after == 0 ? null : next(0);
        }
        return rows.getFirst();
    }

    @Override
    public void put(RemovedVolumeRow row) {
        var value =
                Rows.RemovedVolume.newBuilder()
                        .setVolume(ByteString.copyFrom(RowMessages.encode(row.volume())))
                        .setDirectory(row.directory().value())
                        .setPosition(row.position())
                        .setRemovedInodes(row.removedInodes());
        keys.put(
                Family.CLUSTER,
                Keys.of(Keys.REMOVED_VOLUME, row.volume().id()),
                value.build().toByteArray());
    }

    /**
     * Begins the removal. The rows keyed by the volume's name are deleted immediately, because a
     * new volume may reuse the name at once. Each user or group has at most one row of each kind.
     */
    @Override
    public void begin(VolumeRow volume) {
        keys.delete(Family.CLUSTER, Keys.of(Keys.VOLUME, volume.id()));
        keys.delete(Family.CLUSTER, Keys.of(Keys.SCHEDULE, volume.id()));
        keys.delete(Family.CLUSTER, Keys.of(Keys.MIRROR, volume.id()));
        keys.delete(Family.CLUSTER, Keys.of(Keys.MIRROR_POLICY, volume.id()));
        put(RemovedVolumeRow.of(volume));
        var users = new StoredUsers(keys);
        users.members(volume.id())
                .forEach(member -> users.deleteMember(volume.id(), member.user()));
        List<String> holders = new ArrayList<>();
        users.usersAfter("", Integer.MAX_VALUE).forEach(user -> holders.add(user.name()));
        users.groupsAfter("", Integer.MAX_VALUE).forEach(group -> holders.add(group.name()));
        for (byte kind : BY_NAME) {
            for (String holder : holders) {
                byte[] key = keyOf(kind, holder + StoredUsers.SEPARATOR + volume.name());
                if (keys.get(Family.CLUSTER, key) != null) {
                    keys.delete(Family.CLUSTER, key);
                }
            }
        }
    }

    @Override
    public void finish(int volume, int limit) {
        List<byte[]> found = new ArrayList<>();
        for (byte kind : BY_ID) {
            byte[] prefix = Keys.of(kind, volume);
            keys.scan(
                    Family.CLUSTER,
                    prefix,
                    prefix,
                    (key, _) -> found.size() < limit && found.add(key));
        }
        found.forEach(key -> keys.delete(Family.CLUSTER, key));
    }

    @Override
    public long removedMs(String name) {
        byte[] value = keys.get(Family.CLUSTER, keyOf(Keys.FORMER_VOLUME, name));
        return value == null ? -1 : Keys.longAt(value, 0);
    }

    @Override
    public void putRemovedMs(String name, long timeMs) {
        keys.put(Family.CLUSTER, keyOf(Keys.FORMER_VOLUME, name), Keys.of(timeMs));
    }

    private static byte[] keyOf(byte kind, String name) {
        return Keys.of(kind, name.getBytes(StandardCharsets.UTF_8));
    }

    private static RemovedVolumeRow rowOf(byte[] key, byte[] value) {
        var in = RowMessages.parse(Rows.RemovedVolume.parser(), value);
        return new RemovedVolumeRow(
                RowMessages.volume(Keys.intAt(key, 1), in.getVolume().toByteArray()),
                new InodeId(in.getDirectory()),
                in.getPosition(),
                in.getRemovedInodes());
    }
}
