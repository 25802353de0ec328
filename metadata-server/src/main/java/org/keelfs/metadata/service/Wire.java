package org.keelfs.metadata.service;

import com.google.protobuf.ByteString;
import java.util.List;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.XattrRow;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.InodePoolValue;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.Xattr;

/** Converts between the metadata server's values and protocol messages. */
public final class Wire {
    private Wire() {}

    public static MetadataProto.LeaseMode encode(LeaseMode mode) {
        return switch (mode) {
            case NONE -> MetadataProto.LeaseMode.NONE;
            case PERMISSIONS -> MetadataProto.LeaseMode.PERMISSIONS;
            case DIRECT -> MetadataProto.LeaseMode.DIRECT;
            case READ -> MetadataProto.LeaseMode.READ;
            case WRITE -> MetadataProto.LeaseMode.WRITE;
        };
    }

    static LeaseMode decode(MetadataProto.LeaseMode mode) {
        return switch (mode) {
            case PERMISSIONS -> LeaseMode.PERMISSIONS;
            case DIRECT -> LeaseMode.DIRECT;
            case READ -> LeaseMode.READ;
            case WRITE -> LeaseMode.WRITE;
            case NONE, UNRECOGNIZED -> LeaseMode.NONE;
        };
    }

    /**
     * Encodes a grant. Only WRITE has a trim bound.
     *
     * @param writable false if the session lost write permission while it waited for WRITE. Its
     *     mount is then told only of a READ lease
     */
    public static LeaseGrant encode(LeaseState state, long trimBound, boolean writable) {
        LeaseMode mode =
                state.mode() == LeaseMode.WRITE && !writable ? LeaseMode.READ : state.mode();
        return LeaseGrant.newBuilder()
                .setInode(state.inode().value())
                .setMode(encode(mode))
                .setGeneration(state.generation())
                .setTrimBound(mode == LeaseMode.WRITE ? trimBound : 0)
                .build();
    }

    public static LeaseGrant encode(LeaseState state) {
        return encode(state, 0, true);
    }

    public static List<Xattr> encode(List<XattrRow> xattrs) {
        return xattrs.stream()
                .map(
                        row ->
                                Xattr.newBuilder()
                                        .setName(ByteString.copyFrom(row.name().bytes()))
                                        .setValue(ByteString.copyFrom(row.value()))
                                        .build())
                .toList();
    }

    public static InodePoolValue encode(InodePool pool) {
        return InodePoolValue.newBuilder()
                .setNext(pool.next())
                .setEnd(pool.end())
                .setSpare(pool.spare())
                .setSpareEnd(pool.spareEnd())
                .build();
    }

    public static VolumeInfo encode(VolumeRow row) {
        return VolumeInfo.newBuilder()
                .setId(row.id())
                .setName(row.name())
                .setChunkBytes(row.chunkBytes())
                .setReplicas(row.replicas())
                .setDiskClass(row.classes().main().field())
                .setOverflowClass(row.classes().overflow().field())
                .setSnapshotClass(row.classes().snapshots().field())
                .setKeyring(ByteString.copyFrom(row.keyring()))
                .setRoot(row.root().value())
                .setOwner(row.owner() == null ? "" : row.owner().user())
                .build();
    }
}
