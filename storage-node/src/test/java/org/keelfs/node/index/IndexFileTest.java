package org.keelfs.node.index;

import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An index that is much larger than its cache. */
class IndexFileTest {
    private static final int CHUNKS = 100_000;
    private static final int LOADS = 1_000;

    /** The first line is "rchar: N" (proc(5)). */
    private static long bytesRead() throws IOException {
        String line = Files.readAllLines(Path.of("/proc/thread-self/io")).getFirst();
        return Long.parseLong(line.substring("rchar: ".length()));
    }

    @Test
    void aNewChunkDoesNotReadTheWholeFilter(@TempDir Path directory) throws IOException {
        try (var file = new IndexFile(directory, 64 << 10)) {
            file.write(
                    LongStream.range(0, CHUNKS)
                            .mapToObj(i -> new IndexFile.EntryUpdate(2 * i, new byte[1]))
                            .toList());
            file.checkpoint(1, 0);
            long before = bytesRead();
            for (int i = 0; i < LOADS; i++) {
                assertNull(file.load(2L * i + 1));
            }
            long bytes = (bytesRead() - before) / LOADS;
            assertTrue(bytes < 16 << 10, bytes + " bytes read for each chunk");
        }
    }
}
