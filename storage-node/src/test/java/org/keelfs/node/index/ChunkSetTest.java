package org.keelfs.node.index;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

final class ChunkSetTest {
    @Test
    void hasWhatASortedSetHas() {
        var random = new Random(1);
        var model = new TreeSet<Long>();
        var set = new ChunkSet();
        for (int step = 0; step < 5_000; step++) {
            long chunk = ((long) random.nextInt(3) << 40) + 65_535 + random.nextInt(2);
            if (random.nextBoolean()) {
                model.add(chunk);
                set.add(chunk);
            } else {
                model.remove(chunk);
                set.remove(chunk);
            }
            assertEquals(model.stream().limit(4).toList(), set.first(4));
        }
    }
}
