package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayDeque;
import org.junit.jupiter.api.Test;

/** A window against a model of a node, in simulated time. */
class FrameWindowTest {
    private static final long MS = 1_000_000;
    private final FrameWindow window = new FrameWindow();
    private final ArrayDeque<Sent> inFlight = new ArrayDeque<>();
    private long nowNs;
    private long lineFreeNs;

    private record Sent(int inFlight, long sentNs, long answeredNs) {}

    /**
     * Keeps the window full. A frame has the line for a time, and is answered after a delay.
     * Returns the share of the time in which the line was used.
     */
    private double stream(long frameNs, long delayNs, int seconds) {
        long endNs = nowNs + seconds * 1_000 * MS;
        long frames = 0;
        for (; nowNs < endNs; frames++) {
            while (inFlight.size() < window.frames()) {
                lineFreeNs = Math.max(lineFreeNs, nowNs) + frameNs;
                inFlight.add(new Sent(inFlight.size() + 1, nowNs, lineFreeNs + delayNs));
            }
            Sent first = inFlight.remove();
            nowNs = Math.max(nowNs, first.answeredNs);
            window.onAnswer(first.inFlight, first.sentNs, nowNs);
        }
        return frames * frameNs / (seconds * 1e9);
    }

    /** Four frames would use a fifth of the line. */
    @Test
    void aLongDelayIsHidden() {
        assertTrue(stream(MS, 20 * MS, 35) > 0.95);
    }

    @Test
    void aLineThatOnlyQueuesKeepsAShortWindow() {
        assertTrue(stream(40 * MS, MS, 5) > 0.95);
        assertEquals(FrameWindow.FRAMES_MIN, window.frames());
        var _ = stream(40 * MS, MS, 100);
        assertTrue(window.frames() <= 2 * FrameWindow.FRAMES_MIN, () -> "" + window.frames());
    }

    @Test
    void theWindowFollowsANodeThatBecomesSlowerAndFasterAgain() {
        var _ = stream(MS, 0, 1);
        var _ = stream(MS, 20 * MS, 11);
        assertTrue(stream(MS, 20 * MS, 5) > 0.95);
        var _ = stream(MS, 0, 11);
        assertTrue(window.frames() <= 2 * FrameWindow.FRAMES_MIN, () -> "" + window.frames());
    }

    @Test
    void aPauseOfTheProgramKeepsTheWindowAndCongestionNarrowsIt() {
        var _ = stream(MS, 20 * MS, 1);
        for (int i = 0; i < 100; i++) {
            window.onAnswer(1, nowNs, nowNs + 21 * MS);
        }
        assertEquals(FrameWindow.FRAMES_MAX, window.frames());
        window.onCongestion();
        assertEquals(FrameWindow.FRAMES_MIN, window.frames());
    }
}
