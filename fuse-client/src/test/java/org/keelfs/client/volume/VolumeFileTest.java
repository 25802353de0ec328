package org.keelfs.client.volume;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;

final class VolumeFileTest {
    @Test
    void aWriteThatCrossesAQuotaIsNoSuccess() {
        var files =
                (FileSystem)
                        Proxy.newProxyInstance(
                                getClass().getClassLoader(),
                                new Class<?>[] {FileSystem.class},
                                (_, _, arguments) -> {
                                    FsException.require(
                                            (Long) arguments[3] == 0, Errno.EDQUOT, "full");
                                    return 4096;
                                });
        var file = new VolumeFile(files, new Call(Caller.ROOT, 1, 0, true), InodeId.ROOT, 1);
        assertEquals(
                Errno.EDQUOT,
                assertThrows(FsException.class, () -> file.writeFully(0, ByteBuffer.allocate(8192)))
                        .errno());
    }
}
