package org.keelfs.client.transfer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;

final class ExportHeaderTest {
    private final ExportHeader header = new ExportHeader();

    @Test
    void theSnapshotFollowsTheFormat() {
        header.onComment(ExportHeader.format());
        header.onComment(
                String.join("\n", ExportHeader.lines("monday", null, List.of(), List.of())));

        assertEquals("monday", header.snapshot());
    }

    @Test
    void aLaterFormatIsRefused() {
        String line =
                assertThrows(TransferException.class, () -> header.onComment("keelfs format 3"))
                        .getMessage();

        assertTrue(line.contains("export format 3, and this program reads only up to 2"), line);
    }
}
