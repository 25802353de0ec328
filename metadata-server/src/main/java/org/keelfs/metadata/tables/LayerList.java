package org.keelfs.metadata.tables;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.keelfs.schema.SnapshotRow;

/**
 * The numbers of a volume's snapshots in one row. Each change of a saved row reads it, so it needs
 * no parser: last number:4, time of the last change:8, and 4 bytes for each snapshot, ascending.
 * The number of a snapshot that is being deleted is negated. That of a hidden one has a flag.
 */
record LayerList(int volume, byte[] value) {
    private static final int HEADER_BYTES = 12;
    private static final int HIDDEN = 1 << 30;

    static LayerList of(KeySpace keys, int volume) {
        byte[] value = keys.get(Family.CLUSTER, Keys.of(Keys.LAYERS, volume));
        return new LayerList(volume, value == null ? new byte[HEADER_BYTES] : value);
    }

    static void put(
            KeySpace keys, int volume, int lastNumber, long changedMs, List<SnapshotRow> rows) {
        keys.put(Family.CLUSTER, Keys.of(Keys.LAYERS, volume), encode(lastNumber, changedMs, rows));
    }

    private static byte[] encode(int lastNumber, long changedMs, List<SnapshotRow> rows) {
        ByteBuffer value =
                ByteBuffer.allocate(HEADER_BYTES + Integer.BYTES * rows.size())
                        .putInt(lastNumber)
                        .putLong(changedMs);
        rows.forEach(
                row ->
                        value.putInt(
                                row.deleting()
                                        ? -row.number()
                                        : row.number() | (row.isHidden() ? HIDDEN : 0)));
        return value.array();
    }

    /** The last number that was drawn. */
    int lastNumber() {
        return Keys.intAt(value, 0);
    }

    /** When the last name came or went, milliseconds since 1970. */
    long changedMs() {
        return Keys.longAt(value, Integer.BYTES);
    }

    /** The newest snapshot up to this number that is not being deleted, or 0. */
    int livingUpTo(int number) {
        for (int at = value.length - Integer.BYTES; at >= HEADER_BYTES; at -= Integer.BYTES) {
            int each = Keys.intAt(value, at);
            if (each > 0 && (each & ~HIDDEN) <= number) {
                return each & ~HIDDEN;
            }
        }
        return 0;
    }

    /** Whether this snapshot is neither hidden nor being deleted. */
    boolean isVisible(int number) {
        for (int at = value.length - Integer.BYTES; at >= HEADER_BYTES; at -= Integer.BYTES) {
            if (Keys.intAt(value, at) == number) {
                return true;
            }
        }
        return false;
    }

    /** Whether this is the list of these rows. */
    boolean lists(List<SnapshotRow> rows) {
        return lastNumber() >= top()
                && Arrays.equals(value, encode(lastNumber(), changedMs(), rows));
    }

    /** The newest snapshot, also if it is being deleted; or 0. */
    int top() {
        return value.length == HEADER_BYTES
                ? 0
                : Math.abs(Keys.intAt(value, value.length - Integer.BYTES)) & ~HIDDEN;
    }
}
