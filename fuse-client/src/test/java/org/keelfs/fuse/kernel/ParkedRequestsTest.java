package org.keelfs.fuse.kernel;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ParkedRequestsTest {
    private static final long LATE_NS = ParkedRequests.PARKED_NS_MAX + 1;

    private final ParkedRequests parked = new ParkedRequests();
    private final List<Runnable> ready = new ArrayList<>();
    private final List<String> steps = new ArrayList<>();

    private void park(boolean isAnswered) {
        parked.park(
                ready::add,
                () -> {
                    steps.add("retry");
                    assertFalse(parked.isEmpty(), "the device must stay open for the reply");
                    return isAnswered;
                },
                () -> steps.add("block"),
                0);
    }

    @Test
    void anAnsweredRequestGetsNoThread() {
        park(true);
        parked.moveOverdue(ParkedRequests.PARKED_NS_MAX);
        ready.getFirst().run();
        parked.moveOverdue(LATE_NS);
        assertEquals(List.of("retry"), steps);
        assertTrue(parked.isEmpty());
    }

    @Test
    void aSecondMissGetsAThread() {
        park(false);
        ready.getFirst().run();
        assertEquals(List.of("retry", "block"), steps);
    }

    @Test
    void lateBytesDoNotAnswerARequestTwice() {
        park(true);
        parked.moveOverdue(LATE_NS);
        ready.getFirst().run();
        assertEquals(List.of("block"), steps);
        assertTrue(parked.isEmpty());
    }
}
