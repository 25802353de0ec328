package org.keelfs.metadata.tables;

import java.util.Arrays;
import java.util.EnumMap;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Keys and values in memory. Confined to its owner's thread. */
public final class MemoryKeys implements KeySpace {
    private final Map<Family, TreeMap<byte[], byte[]>> families = new EnumMap<>(Family.class);

    /** The rows of a family, in the order of their keys. */
    TreeMap<byte[], byte[]> rows(Family family) {
        return families.computeIfAbsent(family, _ -> new TreeMap<>(Arrays::compareUnsigned));
    }

    @Override
    public byte @Nullable [] get(Family family, byte[] key) {
        return rows(family).get(key);
    }

    @Override
    public void scan(Family family, byte[] prefix, byte[] from, Visitor visitor) {
        for (var row : rows(family).tailMap(from, true).entrySet()) {
            if (!Keys.hasPrefix(row.getKey(), prefix)
                    || !visitor.visit(row.getKey(), row.getValue())) {
                return;
            }
        }
    }

    @Override
    public void put(Family family, byte[] key, byte[] value) {
        rows(family).put(key, value);
    }

    @Override
    public void delete(Family family, byte[] key) {
        rows(family).remove(key);
    }
}
