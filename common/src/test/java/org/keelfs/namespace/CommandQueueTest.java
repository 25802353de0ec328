package org.keelfs.namespace;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.keelfs.model.InodeId;

/** What layouts wait for. */
class CommandQueueTest {
    private final CommandQueue<String> queue = new CommandQueue<>();

    private long truncate(InodeId file) {
        var outcome = new CommandOutcome(null, null, null, null, null, 0, null);
        return queue.add("truncate", outcome, List.of(file), file, 100, 0);
    }

    @Test
    void layoutsWaitForTheLastTruncation() {
        var file = new InodeId(2);
        queue.want(truncate(file));
        var first = Objects.requireNonNull(queue.next(0));
        long second = truncate(file);
        queue.onAnswered(first);
        assertEquals(second, queue.lastTruncation(file));
    }
}
