package org.keelfs.fuse.kernel;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;

final class IoFlusherTest {
    private static final long PF_MEMALLOC_NOIO = 0x80000;
    private static final int FLAGS_FIELD = 8;

    @Test
    void aStartedProcessInheritsTheMark() throws Exception {
        try (var thread = Executors.newSingleThreadExecutor()) {
            boolean isMarked = thread.submit(IoFlusher::markThisThread).get();
            Process child =
                    thread.submit(new ProcessBuilder("cat", "/proc/self/stat")::start).get();
            String stat = new String(child.getInputStream().readAllBytes(), US_ASCII);
            long flags = Long.parseLong(stat.split(" ", -1)[FLAGS_FIELD]);
            assertEquals(isMarked, (flags & PF_MEMALLOC_NOIO) != 0);
        }
    }
}
