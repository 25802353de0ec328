package org.keelfs.metadata.log;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.store.StoreBudget;

class LocalLogTest extends MetadataLogContract {
    @Override
    protected MetadataLog open(Path directory) {
        return LocalLog.open(
                directory, StoreBudget.SMALL, Thread.ofPlatform().factory(), fatal::add);
    }

    @Test
    void aStoreThatIsInUseIsNamed() {
        var refused = assertThrows(RuntimeException.class, () -> open(scratch.resolve("db")));
        assertTrue(refused.getMessage().contains(scratch.resolve("db").toString()));
    }
}
