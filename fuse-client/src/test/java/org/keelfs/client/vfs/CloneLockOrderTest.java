package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.keelfs.client.vfs.OneMount.CALL;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** A clone locks two files. {@link org.keelfs.base.RankedLock} throws at a wrong order. */
@Timeout(60)
final class CloneLockOrderTest {
    private static final int CHUNK_BYTES = 1 << 20;

    private final OneMountServer server = new OneMountServer();
    private final OneMount mount =
            new OneMount(
                    server,
                    OneMount.answering((method, _) -> method.equals("write") ? true : null));

    @AfterEach
    void unmount() {
        mount.close();
    }

    /** A restore has the lower target: the inodes of a snapshot are above all live ones. */
    @ParameterizedTest
    @CsvSource({"true, true", "true, false", "false, true", "false, false"})
    void eitherFileMayHaveTheLowerNumber(boolean targetIsLower, boolean wholeFile) {
        Created lower = create("lower");
        Created higher = create("higher");
        Created source = targetIsLower ? higher : lower;
        Created target = targetIsLower ? lower : higher;
        InodeId from = source.entry().attributes().inode();
        InodeId to = target.entry().attributes().inode();
        long handle = source.opened().handle();
        mount.vfs.write(CALL, from, handle, 0, ByteBuffer.allocate(CHUNK_BYTES), 0, false, false);

        if (wholeFile) {
            mount.vfs.cloneFile(CALL, from, to);
        } else {
            mount.vfs.copyFileRange(
                    CALL, from, handle, 0, to, target.opened().handle(), 0, CHUNK_BYTES);
        }

        assertEquals(CHUNK_BYTES, server.attributes(to).size());
    }

    private Created create(String name) {
        return mount.vfs.create(CALL, InodeId.ROOT, Name.of(name), 0644, OpenFlags.EXCLUSIVE);
    }
}
