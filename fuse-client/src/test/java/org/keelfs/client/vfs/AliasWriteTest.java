package org.keelfs.client.vfs;

import static org.awaitility.Awaitility.await;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** The kernel may know a file under a second nodeid, which {@code MovedFiles} gave it. */
class AliasWriteTest {
    private final OneMountServer server = new OneMountServer();

    @AutoClose
    private final OneMount mount =
            new OneMount(
                    server,
                    OneMount.answering((method, _) -> method.equals("write") ? true : null));

    @Test
    void theSizeAfterAWriteReachesTheServerInTheBackground() {
        Created made =
                mount.vfs.create(
                        OneMount.CALL, InodeId.ROOT, Name.of("f"), 0600, OpenFlags.READ_WRITE);
        InodeId file = made.entry().attributes().inode();
        var alias = new InodeId(file.value() | Long.MIN_VALUE);

        mount.vfs.write(
                OneMount.CALL,
                alias,
                made.opened().handle(),
                0,
                ByteBuffer.allocate(10),
                0,
                false,
                false);

        await().until(
                        () -> {
                            mount.vfs.sendSettled();
                            return server.attributes(file).size() == 10;
                        });
    }
}
