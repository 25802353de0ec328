package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.ByteBuffer;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.data.FileData;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.WriteBackCommand;

class LastFlushTest {
    /**
     * The bytes went to the nodes just before the unmount. The server must still get their count.
     */
    @Test
    void theServerKnowsTheSpaceOfAFileWhenAllIsFlushed() {
        var server = new OneMountServer();
        long[] untold = {3};
        var data =
                OneMount.answering(
                        (method, arguments) -> {
                            if (method.equals("tellAllocatedDelta")) {
                                ((FileData.AllocationSink) arguments[1]).accept(untold[0], 0);
                                untold[0] = 0;
                            }
                            return method.equals("write") ? true : null;
                        });
        try (var mount = new OneMount(server, data)) {
            Created made =
                    mount.vfs.create(
                            OneMount.CALL, InodeId.ROOT, Name.of("f"), 0644, OpenFlags.EXCLUSIVE);
            InodeId file = made.entry().attributes().inode();
            mount.vfs.write(OneMount.CALL, file, 0, 0, ByteBuffer.allocate(9000), 0, false, false);
            mount.vfs.finalFlush().flushAll();
        }
        long told =
                server.applied().stream()
                        .map(issued -> issued.command())
                        .filter(WriteBackCommand.class::isInstance)
                        .map(command -> ((WriteBackCommand) command).count())
                        .filter(Objects::nonNull)
                        .toList()
                        .getLast()
                        .sectors();
        assertEquals(3, told);
    }
}
