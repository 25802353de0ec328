package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.keelfs.client.vfs.OneMount.CALL;

import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CloneCommand;

/** What a clone asks and sends to keep the count of its target's sectors right. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class CloneCountTest {
    private static final int SECTORS = 3;

    private final OneMountServer server = new OneMountServer();
    private final AtomicInteger counts = new AtomicInteger();
    private final OneMount mount = new OneMount(server, OneMount.answering(this::answer));
    private final InodeId source = create("source", SECTORS * 4096);

    @AfterEach
    void unmount() {
        mount.close();
    }

    @Test
    void anEmptyTargetCostsOnlyTheCommandOfTheClone() {
        InodeId target = create("target", 0);

        mount.vfs.cloneFile(CALL, source, target);
        mount.vfs.sendSettled();

        assertEquals(0, counts.get());
        assertEquals(CloneCommand.class, server.applied().getLast().command().getClass());
        assertEquals(SECTORS, server.attributes(target).allocatedSectors());
        assertEquals(
                SECTORS, mount.vfs.getAttributes(CALL, target).attributes().allocatedSectors());
    }

    @Test
    void theSectorsOfATargetWithDataAreCounted() {
        mount.vfs.cloneFile(CALL, source, create("target", 1));

        assertEquals(1, counts.get());
    }

    private Object answer(String method, Object[] arguments) {
        if (method.equals("allocated")) {
            counts.incrementAndGet();
        }
        return switch (method) {
            case "write" -> true;
            case "freeze" -> (long) SECTORS;
            default -> null;
        };
    }

    private InodeId create(String name, int bytes) {
        Created file =
                mount.vfs.create(CALL, InodeId.ROOT, Name.of(name), 0644, OpenFlags.EXCLUSIVE);
        InodeId inode = file.entry().attributes().inode();
        if (bytes > 0) {
            long handle = file.opened().handle();
            mount.vfs.write(CALL, inode, handle, 0, ByteBuffer.allocate(bytes), 0, false, false);
        }
        return inode;
    }
}
