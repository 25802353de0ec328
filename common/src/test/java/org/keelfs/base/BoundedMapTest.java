package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class BoundedMapTest {
    /** Fills a map of two entries, uses the first key, and adds a third. */
    private static List<String> keysAfterOverflow(Map<String, Integer> map) {
        map.put("a", 1);
        map.put("b", 2);
        assertEquals(1, map.get("a"));
        assertEquals(3, map.computeIfAbsent("c", _ -> 3));
        return List.copyOf(map.keySet());
    }

    @Test
    void fifoEvictsTheOldestKey() {
        assertEquals(List.of("b", "c"), keysAfterOverflow(BoundedMap.fifo(2)));
    }

    @Test
    void lruEvictsTheLeastRecentlyUsedKey() {
        assertEquals(List.of("a", "c"), keysAfterOverflow(BoundedMap.lru(2)));
    }
}
