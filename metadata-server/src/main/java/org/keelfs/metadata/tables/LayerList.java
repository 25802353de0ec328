package org.keelfs.metadata.tables;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.keelfs.model.InodeId;
import org.keelfs.schema.SnapshotRow;

/**
 * A compact list of a volume's snapshot numbers, stored in one row. Every change to a row that
 * snapshots preserve reads this list, so its format needs no parser: the last allocated number (4
 * bytes), the time of the last change (8 bytes), and 4 bytes for each snapshot in ascending order.
 * The number of a snapshot that is being deleted is negated, and that of a hidden snapshot carries
 * a flag.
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

    /** The last snapshot number that was allocated. */
    int lastNumber() {
        return Keys.intAt(value, 0);
    }

    /** When a snapshot name was last added or removed, in milliseconds since 1970. */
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

    /** The snapshot that has this slot, or 0 if it is hidden, being deleted or absent. */
    int visibleIn(int slot) {
        int entry = entryOf(slot);
        return entry == numberOf(entry) ? entry : 0;
    }

    /** Whether a snapshot has this slot, even if it is hidden or being deleted. */
    boolean isTaken(int slot) {
        return entryOf(slot) != 0;
    }

    private int entryOf(int slot) {
        for (int at = value.length - Integer.BYTES; at >= HEADER_BYTES; at -= Integer.BYTES) {
            int entry = Keys.intAt(value, at);
            if (InodeId.slotOf(numberOf(entry)) == slot) {
                return entry;
            }
        }
        return 0;
    }

    private static int numberOf(int entry) {
        return Math.abs(entry) & ~HIDDEN;
    }

    /** Whether this list matches the given snapshot rows. */
    boolean lists(List<SnapshotRow> rows) {
        return lastNumber() >= top()
                && Arrays.equals(value, encode(lastNumber(), changedMs(), rows));
    }

    /** The number of the newest snapshot, even if it is being deleted, or 0 if there is none. */
    int top() {
        return value.length == HEADER_BYTES
                ? 0
                : numberOf(Keys.intAt(value, value.length - Integer.BYTES));
    }
}
