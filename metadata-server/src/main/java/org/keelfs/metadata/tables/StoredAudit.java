package org.keelfs.metadata.tables;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.schema.AuditTables;

/** {@link AuditTables} over a key space. As thread-safe as the key space. */
record StoredAudit(KeySpace keys) implements AuditTables {
    private static final byte STATE = 0;

    @Override
    public byte @Nullable [] state(String name) {
        return keys.get(Family.AUDIT, keyOf(name));
    }

    @Override
    public void putState(String name, byte[] value) {
        keys.put(Family.AUDIT, keyOf(name), value);
    }

    @Override
    public byte @Nullable [] row(int chain, long number) {
        return keys.get(Family.AUDIT, keyOf(chain, number));
    }

    @Override
    public List<Row> rowsAfter(int chain, long number, int countMax, long bytesMax) {
        List<Row> rows = new ArrayList<>();
        long[] bytes = {0};
        byte[] from = keyOf(chain, number + 1);
        keys.scan(
                Family.AUDIT,
                new byte[] {from[0]},
                from,
                (key, value) -> {
                    rows.add(new Row(Keys.longAt(key, 1), value));
                    bytes[0] += value.length;
                    return rows.size() < countMax && bytes[0] < bytesMax;
                });
        return rows;
    }

    @Override
    public void putRow(int chain, long number, byte[] value) {
        keys.put(Family.AUDIT, keyOf(chain, number), value);
    }

    @Override
    public void deleteRow(int chain, long number) {
        keys.delete(Family.AUDIT, keyOf(chain, number));
    }

    private static byte[] keyOf(String name) {
        return Keys.of(STATE, name.getBytes(StandardCharsets.UTF_8));
    }

    private static byte[] keyOf(int chain, long number) {
        return Keys.of((byte) (1 + chain), number);
    }
}
