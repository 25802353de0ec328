package org.keelfs.metadata.command;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.schema.RevocationRow;
import org.keelfs.tables.StoredTables;

final class RevokeCommandTest {
    @Test
    void aClockThatWasSetBackMakesNoRevokedCertificateValidAgain() {
        var tables = StoredTables.inMemory();
        var _ = new RevokeCommand("laptop", 5_000).apply(tables);
        var revoked = new RevokeCommand("laptop", 2_000).apply(tables);
        assertEquals(List.of(new RevocationRow("laptop", 5_000)), revoked);
        assertEquals(
                List.of(new RevocationRow("laptop", 7_000)),
                new RevokeCommand("laptop", 7_000).apply(tables));
    }
}
