package org.keelfs.metadata.raft;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.store.StoreException;

class CommittedStoreTest {
    @Test
    void aSnapshotOfAnotherFormatLeavesTheDatabase(@TempDir Path scratch) throws IOException {
        Path snapshot = scratch.resolve("snapshot");
        try (var store = new CommittedStore(scratch.resolve("store"), StoreBudget.SMALL)) {
            store.write(List.of(), 1);
            store.checkpoint(snapshot);
            store.write(List.of(), 2);
            Files.writeString(snapshot.resolve("format"), "999\n");

            List<Path> files = RaftSnapshot.children(snapshot);
            var refusal = assertThrows(StoreException.class, () -> store.replace(files));
            assertTrue(
                    String.valueOf(refusal.getMessage()).contains("has format 999"),
                    refusal::toString);
        }
        try (var store = new CommittedStore(scratch.resolve("store"), StoreBudget.SMALL)) {
            assertEquals(2, store.position());
        }
    }
}
