package org.keelfs.parity;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import org.keelfs.model.Payload;
import org.keelfs.namespace.PackRow;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.PackProto.FragmentLabelValue;
import org.keelfs.wire.proto.PackProto.PackValue;

/**
 * The first sector of each fragment: the row of its pack without places and references. So fsck
 * finds packs that a restored database lacks.
 *
 * <pre>
 * offset size
 *      0   32  envelope of a stored sector, without nonce and tag
 *     32    4  length of the message, big endian
 *     36       FragmentLabelValue
 * </pre>
 */
public final class FragmentLabel {
    private FragmentLabel() {}

    /** Fills one stored sector from the position on. All hashes of the pack are known. */
    public static void write(PackRow pack, int index, ByteBuffer sector) {
        PackValue.Builder row = PackCodec.encode(pack).toBuilder().clearReferences();
        row.getFragmentsBuilderList().forEach(each -> each.clearId().clearNode().clearEpoch());
        byte[] message =
                FragmentLabelValue.newBuilder().setPack(row).setIndex(index).build().toByteArray();
        ByteBuffer stored = sector.slice(sector.position(), Payload.STORED_SECTOR_BYTES);
        MemorySegment.ofBuffer(stored).fill((byte) 0);
        stored.putInt(Payload.ENVELOPE_BYTES, message.length)
                .put(Payload.ENVELOPE_BYTES + Integer.BYTES, message);
        Parity.putChecksums(stored);
    }
}
