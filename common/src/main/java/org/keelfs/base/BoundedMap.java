package org.keelfs.base;

import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A map with a maximum size. Adding an entry to a full map evicts the eldest one. Eviction is
 * deterministic, so state machines may use this map. Not thread-safe.
 *
 * @param <K> the keys
 * @param <V> the values
 */
public final class BoundedMap<K, V> extends LinkedHashMap<K, V> {
    private static final long serialVersionUID = 1L;

    private final int sizeMax;

    private BoundedMap(int sizeMax, boolean accessOrder) {
        super(16, 0.75f, accessOrder);
        this.sizeMax = sizeMax;
    }

    /** A map that evicts the oldest key. A new value for a key does not make the key younger. */
    public static <K, V> Map<K, V> fifo(int sizeMax) {
        return new BoundedMap<>(sizeMax, false);
    }

    /** A map that evicts the least recently used key. Even {@code get} changes this map. */
    public static <K, V> Map<K, V> lru(int sizeMax) {
        return new BoundedMap<>(sizeMax, true);
    }

    @Override
    protected boolean removeEldestEntry(Map.Entry<K, V> eldest) {
        return size() > sizeMax;
    }
}
