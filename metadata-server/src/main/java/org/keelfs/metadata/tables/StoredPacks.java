package org.keelfs.metadata.tables;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.NodeSetEntry;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackTables;
import org.keelfs.schema.PackTotals;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.wire.PackCodec;
import org.keelfs.wire.proto.PackProto.PackTotalsValue;
import org.keelfs.wire.proto.PackProto.PackValue;
import org.keelfs.wire.proto.PackProto.PackedChunkValue;

/**
 * Implements {@link PackTables} in the column family PACK. It stores the erasure-coded chunks
 * (packs), and maintains their indexes by fragment and by fingerprint, and their totals.
 */
final class StoredPacks implements PackTables {
    private static final byte PACK = 1;
    private static final byte PACKED = 2;
    private static final byte FRAGMENT = 3;
    private static final byte FINGERPRINT = 4;
    private static final byte[] TOTALS = {5};
    private final KeySpace keys;

    StoredPacks(KeySpace keys) {
        this.keys = keys;
    }

    @Override
    public @Nullable PackRow pack(long id) {
        byte[] value = keys.get(Family.PACK, Keys.of(PACK, id));
        return value == null ? null : decodePack(value);
    }

    private static PackRow decodePack(byte[] value) {
        return PackCodec.decode(RowMessages.parse(PackValue.parser(), value));
    }

    @Override
    public List<PackRow> packsAfter(long id, int limit) {
        return after(PACK, id, limit, (_, value) -> decodePack(value));
    }

    @Override
    public @Nullable PackRow packOf(ChunkId fragment) {
        return indexed(Keys.of(FRAGMENT, fragment.value()));
    }

    @Override
    public @Nullable PackRow withFingerprint(int volume, byte[] fingerprint) {
        return indexed(keyOf(volume, fingerprint));
    }

    private @Nullable PackRow indexed(byte[] key) {
        byte[] id = keys.get(Family.PACK, key);
        return id == null ? null : pack(Keys.longAt(id, 0));
    }

    private static byte[] keyOf(int volume, byte[] fingerprint) {
        return ByteBuffer.allocate(1 + Integer.BYTES + fingerprint.length)
                .put(FINGERPRINT)
                .putInt(volume)
                .put(fingerprint)
                .array();
    }

    private static List<ChunkId> idsOf(@Nullable PackRow row) {
        return row == null ? List.of() : row.fragments().stream().map(Fragment::id).toList();
    }

    @Override
    public void putPack(PackRow row) {
        PackRow old = pack(row.id());
        keys.put(Family.PACK, Keys.of(PACK, row.id()), PackCodec.encode(row).toByteArray());
        if (old == null && row.form().fingerprint().length != 0) {
            keys.put(Family.PACK, keyOf(row.volume(), row.form().fingerprint()), Keys.of(row.id()));
        }
        if (!idsOf(old).equals(idsOf(row))) {
            idsOf(old).forEach(id -> keys.delete(Family.PACK, Keys.of(FRAGMENT, id.value())));
            idsOf(row)
                    .forEach(
                            id ->
                                    keys.put(
                                            Family.PACK,
                                            Keys.of(FRAGMENT, id.value()),
                                            Keys.of(row.id())));
        }
        new StoredNodeSets(keys)
                .follow(old == null ? null : NodeSetEntry.of(old), NodeSetEntry.of(row));
        putTotals((old == null ? totals() : totals().plus(old, -1)).plus(row, 1));
    }

    @Override
    public void deletePack(long id) {
        PackRow old = pack(id);
        if (old == null) {
            return;
        }
        if (withFingerprint(old.volume(), old.form().fingerprint()) instanceof PackRow latest
                && latest.id() == id) {
            keys.delete(Family.PACK, keyOf(old.volume(), old.form().fingerprint()));
        }
        idsOf(old).forEach(each -> keys.delete(Family.PACK, Keys.of(FRAGMENT, each.value())));
        keys.delete(Family.PACK, Keys.of(PACK, id));
        new StoredNodeSets(keys).follow(NodeSetEntry.of(old), null);
        putTotals(totals().plus(old, -1));
    }

    @Override
    public PackTotals totals() {
        byte[] value = keys.get(Family.PACK, TOTALS);
        if (value == null) {
            return PackTotals.ZERO;
        }
        PackTotalsValue in = RowMessages.parse(PackTotalsValue.parser(), value);
        return new PackTotals(
                in.getPacks(),
                in.getDataSectors(),
                in.getReplicaSectors(),
                in.getStoredSectors(),
                in.getDedupSectors(),
                in.getLz4Sectors());
    }

    @Override
    public void correctTotals(PackTotals difference) {
        putTotals(totals().plus(difference, 1));
    }

    private void putTotals(PackTotals sums) {
        keys.put(
                Family.PACK,
                TOTALS,
                PackTotalsValue.newBuilder()
                        .setPacks(sums.packs())
                        .setDataSectors(sums.dataSectors())
                        .setReplicaSectors(sums.replicaSectors())
                        .setStoredSectors(sums.storedSectors())
                        .setDedupSectors(sums.dedupSectors())
                        .setLz4Sectors(sums.lz4Sectors())
                        .build()
                        .toByteArray());
    }

    @Override
    public @Nullable PackedChunkRow packed(ChunkId id) {
        byte[] key = Keys.of(PACKED, id.value());
        byte[] value = keys.get(Family.PACK, key);
        return value == null ? null : decodePacked(key, value);
    }

    private static PackedChunkRow decodePacked(byte[] key, byte[] value) {
        PackedChunkValue in = RowMessages.parse(PackedChunkValue.parser(), value);
        return new PackedChunkRow(
                new ChunkId(Keys.longAt(key, 1)),
                in.getPack(),
                in.getReferences(),
                new InodeId(in.getInode()),
                in.getIndex());
    }

    @Override
    public List<PackedChunkRow> packedAfter(long id, int limit) {
        return after(PACKED, id, limit, StoredPacks::decodePacked);
    }

    @Override
    public void putPacked(PackedChunkRow row) {
        keys.put(
                Family.PACK,
                Keys.of(PACKED, row.id().value()),
                PackedChunkValue.newBuilder()
                        .setPack(row.pack())
                        .setReferences(row.references())
                        .setInode(row.inode().value())
                        .setIndex(row.index())
                        .build()
                        .toByteArray());
    }

    @Override
    public void deletePacked(ChunkId id) {
        keys.delete(Family.PACK, Keys.of(PACKED, id.value()));
    }

    private <R> List<R> after(byte kind, long id, int limit, BiFunction<byte[], byte[], R> decode) {
        List<R> rows = new ArrayList<>();
        keys.scan(
                Family.PACK,
                new byte[] {kind},
                Keys.of(kind, id + 1),
                (key, value) -> {
                    rows.add(decode.apply(key, value));
                    return rows.size() < limit;
                });
        return rows;
    }
}
