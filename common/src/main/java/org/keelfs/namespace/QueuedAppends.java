package org.keelfs.namespace;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.keelfs.model.SectorRun;

/**
 * The last appends to a file, while the metadata server keeps them in the file's row (DESIGN,
 * "Appends from several mounts"). These bytes replace what the storage nodes have from {@link
 * #start} to {@link #end}. Immutable.
 *
 * <pre>
 * size   field, big endian
 *    8   start
 *    8   end
 *    2   n                  } once for each append,
 *    n   encrypted append   } in the order of the file
 * </pre>
 */
public final class QueuedAppends {
    /** Each append writes the whole row again, and each new lease on the file carries it. */
    public static final int BYTES_MAX = 16 << 10;

    /** An empty queue. It is encoded as no bytes. */
    public static final QueuedAppends NONE = new QueuedAppends(new byte[0]);

    private static final int HEADER_BYTES = 2 * Long.BYTES;

    private final byte[] encoded;

    private QueuedAppends(byte[] encoded) {
        this.encoded = encoded;
    }

    /** The opposite of {@link #encoded}. The caller must not change the array. */
    public static QueuedAppends decode(byte[] encoded) {
        return encoded.length == 0 ? NONE : new QueuedAppends(encoded);
    }

    /** At most {@link #BYTES_MAX} bytes. Not to be changed. */
    public byte[] encoded() {
        return encoded;
    }

    public boolean isEmpty() {
        return encoded.length == 0;
    }

    /** Offset of the first byte in the file. {@link Long#MAX_VALUE} for an empty queue. */
    public long start() {
        return isEmpty() ? Long.MAX_VALUE : ByteBuffer.wrap(encoded).getLong(0);
    }

    /** Offset behind the last byte. 0 for an empty queue. */
    public long end() {
        return isEmpty() ? 0 : ByteBuffer.wrap(encoded).getLong(Long.BYTES);
    }

    /** Sectors that begin in the queue. The file's st_blocks counts them before the nodes do. */
    public long sectors() {
        int sector = SectorRun.SECTOR_BYTES;
        return isEmpty() ? 0 : Math.ceilDiv(end(), sector) - Math.ceilDiv(start(), sector);
    }

    /** The encrypted appends, in the order of the file. */
    public List<byte[]> appends() {
        var appends = new ArrayList<byte[]>();
        var in = ByteBuffer.wrap(encoded).position(isEmpty() ? 0 : HEADER_BYTES);
        while (in.hasRemaining()) {
            var append = new byte[in.getShort()];
            in.get(append);
            appends.add(append);
        }
        return appends;
    }

    /** Whether this append can follow at this offset. */
    boolean takes(long offset, byte[] encrypted) {
        return (isEmpty() || offset == end()) && bytesWith(encrypted) <= BYTES_MAX;
    }

    /**
     * The queue with one more append.
     *
     * @param length bytes of the append before its encryption
     */
    QueuedAppends with(long offset, int length, byte[] encrypted) {
        var out = ByteBuffer.allocate(bytesWith(encrypted)).put(encoded);
        out.putLong(0, Math.min(start(), offset)).putLong(Long.BYTES, offset + length);
        out.position(Math.max(HEADER_BYTES, encoded.length));
        return new QueuedAppends(out.putShort((short) encrypted.length).put(encrypted).array());
    }

    private int bytesWith(byte[] encrypted) {
        return Math.max(HEADER_BYTES, encoded.length) + Short.BYTES + encrypted.length;
    }
}
