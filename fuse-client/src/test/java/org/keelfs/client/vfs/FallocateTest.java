package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.StatfsReply;

/** fallocate(2) compares its length with the free space that the metadata server reports. */
class FallocateTest {
    private static final long BYTES = 8192;

    private static void fallocate(long freeBytes, boolean incomplete) {
        var space = StatfsReply.newBuilder().setFreeBytes(freeBytes).setIncomplete(incomplete);
        var server = new OneMountServer();
        RpcCaller peer =
                (method, body, payload, timeoutMs) ->
                        method == Rpcs.STATFS
                                ? Replies.of(space.build())
                                : server.call(method, body, payload, timeoutMs);
        try (var mount = new OneMount(peer, OneMount.noBytes())) {
            Created made =
                    mount.vfs.create(
                            OneMount.CALL, InodeId.ROOT, Name.of("f"), 0644, OpenFlags.EXCLUSIVE);
            InodeId file = made.entry().attributes().inode();
            mount.vfs.fallocate(OneMount.CALL, file, made.opened().handle(), 0, 0, BYTES);
            assertEquals(BYTES, mount.vfs.getAttributes(OneMount.CALL, file).attributes().size());
        }
    }

    @Test
    void succeedsBeforeTheNodesHaveReportedToARestartedServer() {
        fallocate(0, true);
    }

    @Test
    void needsAsMuchSpaceAsItAllocates() {
        fallocate(BYTES, false);
        var e = assertThrows(FsException.class, () -> fallocate(BYTES - 1, false));
        assertEquals(Errno.ENOSPC, e.errno());
    }

    /** A node that died during the restart keeps the server's figure incomplete. */
    @Test
    void goesByTheSpaceOfTheNodesThatAreUp() {
        var e = assertThrows(FsException.class, () -> fallocate(BYTES - 1, true));
        assertEquals(Errno.ENOSPC, e.errno());
    }
}
