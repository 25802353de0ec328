package org.keelfs.fuse.kernel;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

class FailureLogTest {
    private long nowNs = Long.MAX_VALUE - 10;
    private final List<String> lines = new ArrayList<>();
    private final FailureLog log = new FailureLog(() -> nowNs, lines::add);

    private void fails(String operation, Errno errno, String why) {
        assertEquals(errno, log.errno(operation, new FsException(errno, why)));
    }

    @Test
    void oneLineASecondSaysWhyAndHowManyMoreThereWere() {
        fails("READ", Errno.ENOENT, "no file");
        fails("READ", Errno.EIO, "no node");
        fails("WRITE", Errno.EIO, "no room");
        nowNs += 999_999_999L;
        fails("WRITE", Errno.EIO, "no room");
        nowNs += 1;
        fails("FSYNC", Errno.EIO, "no majority");
        nowNs += 1_000_000_000L;
        fails("FSYNC", Errno.EIO, "no lease");
        assertEquals(
                List.of(
                        "READ returned EIO: no node",
                        "FSYNC returned EIO: no majority (and 2 more before)",
                        "FSYNC returned EIO: no lease"),
                lines);
    }
}
