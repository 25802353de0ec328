package org.keelfs.parity;

import com.google.protobuf.InvalidProtocolBufferException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.Payload;
import org.keelfs.register.Digest;
import org.keelfs.register.PackName;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.PackProto.FragmentLabelValue;
import org.keelfs.wire.proto.PackProto.PackValue;

/**
 * Encodes the label in the first sector of each fragment of an erasure-coded chunk (pack). The
 * label is the pack's row without its placement and reference count, so that fsck can find packs
 * that a restored database lacks.
 *
 * <pre>
 * offset size
 *      0    4  length of the message, big endian
 *      4       FragmentLabelValue, then zeros
 *   4096   32  envelope of a stored sector, without nonce and tag
 * </pre>
 */
public final class FragmentLabel {
    /** A label of 16 fragments has less than 900 bytes. */
    private static final int MESSAGE_BYTES_MAX = 1_024;

    private FragmentLabel() {}

    /** Fills one stored sector from the position on. All hashes of the pack are known. */
    public static void write(PackRow pack, int index, ByteBuffer sector) {
        byte[] message =
                FragmentLabelValue.newBuilder()
                        .setPack(withoutPlaces(pack))
                        .setIndex(index)
                        .build()
                        .toByteArray();
        ByteBuffer stored = sector.slice(sector.position(), Payload.STORED_SECTOR_BYTES);
        MemorySegment.ofBuffer(stored).fill((byte) 0);
        stored.putInt(0, message.length).put(Integer.BYTES, message);
        Parity.putChecksums(stored);
    }

    private static PackValue withoutPlaces(PackRow pack) {
        PackValue.Builder row =
                PackCodec.encode(pack).toBuilder().clearReferences().clearDiskClass();
        row.getFragmentsBuilderList().forEach(each -> each.clearId().clearNode().clearEpoch());
        return row.build();
    }

    /**
     * Returns the name of a pack, which does not depend on its placement or its reference count.
     */
    public static PackName nameOf(PackRow pack) {
        return nameOf(withoutPlaces(pack));
    }

    /** The name of the pack in a label. */
    public static PackName nameOf(PackValue label) {
        var hash = ByteBuffer.wrap(Sha256.begin().digest(label.toByteArray()));
        return new PackName(label.getId(), new Digest(hash.getLong(), hash.getLong()));
    }

    /** The label in the stored sector at the position, or null if the sector has none. */
    public static @Nullable FragmentLabelValue read(ByteBuffer sector) {
        ByteBuffer stored = sector.slice();
        int length = stored.getInt(0);
        if (length <= 0 || length > MESSAGE_BYTES_MAX) {
            return null;
        }
        try {
            return FragmentLabelValue.parseFrom(stored.slice(Integer.BYTES, length));
        } catch (InvalidProtocolBufferException _) {
            return null;
        }
    }
}
