package org.keelfs.metadata.tables;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;

/**
 * The old versions of rows. A version belongs to the layer of one snapshot.
 *
 * <pre>
 * PAST   inode:8 family:1 rest 0 0 layer:4        value: empty if the row was absent, else 1 and the row
 * LAYER  volume:4 layer:4 inode:8 family:1 rest   no value
 * </pre>
 *
 * The versions of a row are neighbours in PAST, so a read is one seek for any number of snapshots.
 * "Rest" is the row's key behind the inode number. PAST writes each zero in it as 0 255, which
 * keeps the order. LAYER lists the rows of one layer.
 */
record PastRows(KeySpace keys) {
    private static final byte[] NOTHING = {};
    private static final int OWNER_BYTES = Long.BYTES;
    private static final int LAYER_PREFIX_BYTES = 2 * Integer.BYTES;

    /** The number of rows whose old versions a scan holds in memory at a time. */
    private static final int PAGE = 256;

    /**
     * @param value the row's value, or null if the row was absent
     */
    record RowVersion(int layer, byte @Nullable [] value) {}

    /** The key of a row in a column family that snapshots preserve. */
    record RowKey(Family family, byte[] key) {
        InodeId owner() {
            return new InodeId(Keys.longAt(key, 0));
        }

        static RowKey ofInode(InodeId inode) {
            return new RowKey(Family.INODE, Keys.of(inode.value()));
        }
    }

    private static ByteArrayOutputStream escaped(Family family, byte[] key) {
        var out = new ByteArrayOutputStream(2 * key.length);
        out.write(key, 0, OWNER_BYTES);
        out.write(family.ordinal());
        for (int i = OWNER_BYTES; i < key.length; i++) {
            out.write(key[i]);
            if (key[i] == 0) {
                out.write(0xFF);
            }
        }
        return out;
    }

    private static byte[] pastKey(RowKey row, int layer) {
        ByteArrayOutputStream out = escaped(row.family, row.key);
        out.writeBytes(ByteBuffer.allocate(2 + Integer.BYTES).putInt(2, layer).array());
        return out.toByteArray();
    }

    private static byte[] unescaped(byte[] pastKey) {
        var out = new ByteArrayOutputStream(pastKey.length);
        out.write(pastKey, 0, OWNER_BYTES);
        for (int i = OWNER_BYTES + 1;
                i < pastKey.length - 2 - Integer.BYTES;
                i += pastKey[i] == 0 ? 2 : 1) {
            out.write(pastKey[i]);
        }
        return out.toByteArray();
    }

    private static RowVersion versionOf(byte[] pastKey, byte[] stored) {
        return new RowVersion(
                Keys.intAt(pastKey, pastKey.length - Integer.BYTES),
                stored.length == 0 ? null : Keys.from(stored, 1));
    }

    private static byte[] layerPrefix(int volume, int layer) {
        return ByteBuffer.allocate(LAYER_PREFIX_BYTES).putInt(volume).putInt(layer).array();
    }

    /** Returns the position of a row in the sort order of a layer. */
    static byte[] cursorOf(RowKey row) {
        return ByteBuffer.allocate(row.key.length + 1)
                .put(row.key, 0, OWNER_BYTES)
                .put((byte) row.family.ordinal())
                .put(row.key, OWNER_BYTES, row.key.length - OWNER_BYTES)
                .array();
    }

    private static byte[] layerKey(int volume, int layer, byte[] cursor) {
        return ByteBuffer.allocate(LAYER_PREFIX_BYTES + cursor.length)
                .putInt(volume)
                .putInt(layer)
                .put(cursor)
                .array();
    }

    void put(int volume, RowKey row, RowVersion version) {
        byte[] value = version.value;
        keys.put(
                Family.PAST,
                pastKey(row, version.layer),
                value == null ? NOTHING : Keys.of((byte) 1, value));
        keys.put(Family.LAYER, layerKey(volume, version.layer, cursorOf(row)), NOTHING);
    }

    void delete(int volume, RowKey row, int layer) {
        keys.delete(Family.PAST, pastKey(row, layer));
        keys.delete(Family.LAYER, layerKey(volume, layer, cursorOf(row)));
    }

    /** The version in this layer, or null. */
    @Nullable RowVersion in(RowKey row, int layer) {
        byte[] key = pastKey(row, layer);
        byte[] stored = keys.get(Family.PAST, key);
        return stored == null ? null : versionOf(key, stored);
    }

    /** Visits the versions from this layer up, as long as the visitor returns true. */
    void forEachFrom(RowKey row, int layer, Predicate<RowVersion> visitor) {
        byte[] from = pastKey(row, layer);
        keys.scan(
                Family.PAST,
                Arrays.copyOf(from, from.length - Integer.BYTES),
                from,
                (key, stored) -> visitor.test(versionOf(key, stored)));
    }

    /**
     * Returns the first version in this layer or a newer one. Null means that the snapshot sees the
     * live row.
     */
    @Nullable RowVersion firstFrom(RowKey row, int layer) {
        var found = new ArrayList<RowVersion>(1);
        forEachFrom(row, layer, version -> !found.add(version));
        return found.isEmpty() ? null : found.getFirst();
    }

    /**
     * Returns the first version in this layer or a newer one, or null. Uses the layer list to avoid
     * a seek for the newest layer, which most changes ask for.
     */
    @Nullable RowVersion firstFrom(RowKey row, int layer, LayerList layers) {
        if (layer > layers.top()) {
            return null;
        }
        return layer == layers.top() ? in(row, layer) : firstFrom(row, layer);
    }

    /** The row as a snapshot sees it. */
    byte @Nullable [] get(RowKey row, int snapshot) {
        return firstFrom(row, snapshot) instanceof RowVersion version
                ? version.value
                : keys.get(row.family, row.key);
    }

    /** The oldest saved value of a row, or null if it is absent in all layers. */
    byte @Nullable [] anyValue(RowKey row) {
        var found = new ArrayList<RowVersion>(1);
        forEachFrom(row, 0, version -> version.value == null || !found.add(version));
        return found.isEmpty() ? null : found.getFirst().value;
    }

    /** Whether a snapshot has this inode. */
    boolean has(InodeId inode, int snapshot, LayerList layers) {
        RowKey row = RowKey.ofInode(inode);
        RowVersion version = firstFrom(row, snapshot, layers);
        return (version == null ? keys.get(row.family, row.key) : version.value) != null;
    }

    /**
     * {@link KeySpace#scan} over the rows of one inode, as a snapshot sees them.
     *
     * @param end a key from which on the snapshot is known to have no rows, or null if none is
     *     known
     */
    void scan(RowKey first, byte @Nullable [] end, int snapshot, KeySpace.Visitor visitor) {
        byte[] prefix = Arrays.copyOf(first.key, OWNER_BYTES);
        boolean[] stopped = {false};
        for (byte[] from = first.key; from != null && !stopped[0]; ) {
            Overlay view = Overlay.uncached(keys);
            byte[] next = loadPage(new RowKey(first.family, from), end, snapshot, view);
            byte[] bound = next == null ? end : next;
            view.scan(
                    first.family,
                    prefix,
                    from,
                    (key, value) -> {
                        if (isBehind(key, bound)) {
                            return false;
                        }
                        stopped[0] = !visitor.visit(key, value);
                        return !stopped[0];
                    });
            from = next;
        }
    }

    private static boolean isBehind(byte[] key, byte @Nullable [] end) {
        return end != null && Arrays.compareUnsigned(key, end) >= 0;
    }

    /**
     * Puts the old versions of some rows into the view. Returns the key of the next page, or null.
     */
    private byte @Nullable [] loadPage(
            RowKey first, byte @Nullable [] end, int snapshot, Overlay view) {
        byte[] from = escaped(first.family, first.key).toByteArray();
        var seen = new ArrayList<byte[]>();
        keys.scan(
                Family.PAST,
                Arrays.copyOf(from, OWNER_BYTES + 1),
                from,
                (pastKey, stored) -> {
                    byte[] key = unescaped(pastKey);
                    if (isBehind(key, end)) {
                        return false;
                    }
                    if (seen.isEmpty() || !Arrays.equals(seen.getLast(), key)) {
                        seen.add(key);
                    }
                    RowVersion version = versionOf(pastKey, stored);
                    if (version.layer >= snapshot && !view.changes(first.family, key)) {
                        view.change(first.family, key, version.value);
                    }
                    return seen.size() <= PAGE;
                });
        return seen.size() > PAGE ? seen.getLast() : null;
    }

    /**
     * Visits the rows of a layer from a {@link #cursorOf} on, as long as the visitor returns true.
     */
    void forEachInLayer(int volume, int layer, byte[] cursor, Predicate<RowKey> visitor) {
        Family[] families = Family.values();
        int familyAt = LAYER_PREFIX_BYTES + OWNER_BYTES;
        keys.scan(
                Family.LAYER,
                layerPrefix(volume, layer),
                layerKey(volume, layer, cursor),
                (key, _) ->
                        visitor.test(
                                new RowKey(
                                        families[key[familyAt]],
                                        Keys.of(
                                                Keys.longAt(key, LAYER_PREFIX_BYTES),
                                                Keys.from(key, familyAt + 1)))));
    }
}
