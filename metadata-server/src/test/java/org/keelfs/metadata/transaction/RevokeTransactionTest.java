package org.keelfs.metadata.transaction;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.schema.RevocationRow;

final class RevokeTransactionTest {
    @Test
    void aClockThatWasSetBackMakesNoRevokedCertificateValidAgain() {
        var tables = StoredTables.inMemory();
        var _ = new RevokeTransaction("laptop", 5_000).apply(tables);
        var revoked = new RevokeTransaction("laptop", 2_000).apply(tables);
        assertEquals(List.of(new RevocationRow("laptop", 5_000)), revoked);
        assertEquals(
                List.of(new RevocationRow("laptop", 7_000)),
                new RevokeTransaction("laptop", 7_000).apply(tables));
    }
}
