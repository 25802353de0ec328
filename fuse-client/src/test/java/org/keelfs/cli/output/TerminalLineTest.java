package org.keelfs.cli.output;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

final class TerminalLineTest {
    @Test
    void aBarShowsTheShareThatIsDone() {
        assertEquals("[=====>              ]", TerminalLine.bar(1, 4));
    }

    /** A node can get chunks while it is drained: a write copies a chunk that a snapshot shares. */
    @Test
    void aBarStaysInItsRangeWhenTheWorkGrows() {
        assertEquals(TerminalLine.bar(0, 5), TerminalLine.bar(-2, 5));
        assertEquals(TerminalLine.bar(5, 5), TerminalLine.bar(7, 5));
    }
}
