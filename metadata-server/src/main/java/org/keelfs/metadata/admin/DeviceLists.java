package org.keelfs.metadata.admin;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.function.Function;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SectorRun;
import org.keelfs.namespace.DeviceNames;
import org.keelfs.namespace.SectorCount;
import org.keelfs.namespace.Xattrs;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.MetadataProto.Blocker;
import org.keelfs.wire.proto.MetadataProto.DeviceStatus;
import org.keelfs.wire.proto.MetadataProto.VolumeDetails;

/**
 * Reads a volume's block devices and its rules for erasure-coded chunks (packs), for
 * administrators. Clients store both as ordinary files and attributes.
 */
final class DeviceLists {
    /** The limits of VolumeDetails and of DeviceStatus. Other calls wait during this read. */
    static final int DEVICES_MAX = 200;

    private static final int USERS_MAX = 8;

    private DeviceLists() {}

    /**
     * @param holders the sessions with a lock on an inode
     */
    static VolumeDetails.Builder of(
            Tables tables, VolumeRow volume, Function<InodeId, List<Blocker>> holders) {
        var details = VolumeDetails.newBuilder();
        if (volume.isPrivate()) {
            return details;
        }
        byte[] rules = tables.xattr(volume.root(), Xattrs.PACK_RULES);
        if (rules != null) {
            details.setPackRules(ByteString.copyFrom(rules));
        }
        EntryRow directory = tables.entry(volume.root(), Name.of(DeviceNames.DIRECTORY));
        if (directory == null) {
            return details;
        }
        List<EntryRow> entries = tables.entriesAfter(directory.inode(), 0, DEVICES_MAX + 1);
        for (EntryRow entry : entries.stream().limit(DEVICES_MAX).toList()) {
            String name = entry.name().toString();
            InodeRow file = tables.inode(entry.inode());
            if (file != null && file.attributes().isRegular() && DeviceNames.isName(name)) {
                details.addDevices(
                        device(
                                name,
                                file.attributes(),
                                SectorCount.shown(tables, file),
                                holders.apply(file.id())));
            }
        }
        return details.setMoreDevices(entries.size() > DEVICES_MAX);
    }

    private static DeviceStatus device(
            String name, Attributes file, long sectors, List<Blocker> users) {
        return DeviceStatus.newBuilder()
                .setName(name)
                .setShared(file.isSharedDevice())
                .setSizeBytes(file.size())
                .setUsedBytes(sectors * SectorRun.SECTOR_BYTES)
                .addAllUsers(users.stream().limit(USERS_MAX).map(DeviceLists::user).toList())
                .setMoreUsers(Math.max(0, users.size() - USERS_MAX))
                .build();
    }

    /**
     * Describes a user of a device. The name is truncated because the mount chooses it; 100
     * characters take up to 300 bytes.
     */
    private static String user(Blocker user) {
        return "%.100s%s"
                .formatted(user.getHolder(), user.getDisconnected() ? " (disconnected)" : "");
    }
}
