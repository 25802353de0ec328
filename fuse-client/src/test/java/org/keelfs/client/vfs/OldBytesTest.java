package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** Bytes that the nodes may hold behind a file's end are erased before the file grows over them. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class OldBytesTest {
    private static final Call CALL = OneMount.CALL;

    /** Erased ranges. */
    private final List<String> trims = new ArrayList<>();

    private boolean full;
    private int writeBacks;

    private Object answer(String method, Object[] arguments) {
        return switch (method) {
            case "trim" -> {
                trims.add(arguments[1] + " to " + arguments[2]);
                yield null;
            }
            case "truncate" -> {
                writeBacks++; // one that began beside it
                yield null;
            }
            case "writeBacks" -> writeBacks;
            case "write" -> {
                if (full) {
                    throw new FsException(Errno.ENOSPC);
                }
                yield true;
            }
            default -> null;
        };
    }

    private static void write(Vfs vfs, InodeId file, long at, int bytes) {
        vfs.write(CALL, file, 0, at, ByteBuffer.allocate(bytes), 0, false, false);
    }

    private static InodeId make(Vfs vfs) {
        return vfs.create(CALL, InodeId.ROOT, Name.of("f"), 0644, OpenFlags.EXCLUSIVE)
                .entry()
                .attributes()
                .inode();
    }

    /** Of a write in several pieces the first may be in the buffer. */
    @Test
    void ofAWriteThatWasRefused() {
        try (var mount = new OneMount(new OneMountServer(), OneMount.answering(this::answer))) {
            InodeId file = make(mount.vfs);
            full = true;
            assertThrows(FsException.class, () -> write(mount.vfs, file, 100, 8192));
            full = false;
            write(mount.vfs, file, 20_000, 10);
            assertEquals(List.of("0 to 8292"), trims);
        }
    }

    /** The kernel has the size from before another mount's truncation, and sends whole pages. */
    @Test
    void ofAMappedPageAreNeverWritten() {
        try (var mount = new OneMount(new OneMountServer(), OneMount.answering(this::answer))) {
            InodeId file = make(mount.vfs);
            write(mount.vfs, file, 0, 100);
            for (long at : List.of(0, 4096)) {
                var page = ByteBuffer.allocate(4096);
                assertEquals(4096, mount.vfs.write(CALL, file, 0, at, page, 0, false, true));
                assertEquals(100, mount.vfs.getAttributes(CALL, file).attributes().size());
            }
        }
    }

    @Test
    void ofAWriteBackBesideATruncation() {
        try (var mount = new OneMount(new OneMountServer(), OneMount.answering(this::answer))) {
            InodeId file = make(mount.vfs);
            write(mount.vfs, file, 0, 50_000);
            var toZero = new AttributeChange(null, null, null, 0L, null, null, null, 0, false);
            mount.vfs.setAttributes(CALL, file, toZero);
            assertEquals(List.of("0 to 50000"), trims);
        }
    }
}
