package org.keelfs.it.sim.failover;

import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.replication.Applier;
import org.keelfs.schema.Tables;
import org.keelfs.tables.Family;
import org.keelfs.tables.KeySpace;
import org.keelfs.tables.Overlay;
import org.keelfs.tables.StoredTables;
import org.keelfs.tables.proto.Rows.RowChange;

/**
 * The tables of one server in memory, in place of RocksDB. A digest of all rows is kept current.
 */
final class SimRows implements KeySpace, Applier.Target {
    private static final long MIX = 0x9E3779B97F4A7C15L;

    private final Map<Family, TreeMap<byte[], byte[]>> families = new EnumMap<>(Family.class);
    private long position;
    private long digest;

    SimRows copy() {
        var copy = new SimRows();
        families.forEach((family, rows) -> copy.families.put(family, new TreeMap<>(rows)));
        copy.position = position;
        copy.digest = digest;
        return copy;
    }

    /** Equal for equal rows. */
    long digest() {
        return digest;
    }

    Tables tables() {
        return new StoredTables(this);
    }

    /** Applies a command all or nothing. */
    void apply(Transaction<?> command) {
        var changes = new Overlay(this);
        var _ = StoredTables.applyRecord(changes, command::apply);
        changes.forEach(this::change);
    }

    @Override
    public long position() {
        return position;
    }

    @Override
    public void write(List<RowChange> rows, long newPosition) {
        for (RowChange row : rows) {
            change(
                    Family.values()[row.getFamily()],
                    row.getKey().toByteArray(),
                    row.hasValue() ? row.getValue().toByteArray() : null);
        }
        position = newPosition;
    }

    private TreeMap<byte[], byte[]> rows(Family family) {
        return families.computeIfAbsent(family, _ -> new TreeMap<>(Arrays::compareUnsigned));
    }

    @Override
    public byte @Nullable [] get(Family family, byte[] key) {
        return rows(family).get(key);
    }

    @Override
    public void scan(Family family, byte[] prefix, byte[] from, Visitor visitor) {
        for (var row : rows(family).tailMap(from, true).entrySet()) {
            byte[] key = row.getKey();
            boolean fits =
                    key.length >= prefix.length
                            && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
            if (!fits || !visitor.visit(key, row.getValue())) {
                return;
            }
        }
    }

    @Override
    public void put(Family family, byte[] key, byte[] value) {
        digest += hash(family, key, value) - hash(family, key, rows(family).put(key, value));
    }

    @Override
    public void delete(Family family, byte[] key) {
        digest -= hash(family, key, rows(family).remove(key));
    }

    private static long hash(Family family, byte[] key, byte @Nullable [] value) {
        if (value == null) {
            return 0;
        }
        var crc = new CRC32C();
        crc.update(family.ordinal());
        crc.update(key);
        long ofKey = crc.getValue();
        crc.update(value);
        long hash = (ofKey << Integer.SIZE | crc.getValue()) * MIX;
        return (hash ^ hash >>> Integer.SIZE) * MIX;
    }
}
