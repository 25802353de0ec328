package org.keelfs.client.vfs;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.AppendsStoredCommand;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcReply;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;

/** A mount gets the lease of a file with "ab" at the nodes, and "cd" in the queue. */
@Timeout(60)
class ServerAppendsTest {
    private static final Call CALL = OneMount.CALL;

    private final OneMountServer server = new OneMountServer();
    private final byte[] nodes = "ab??".getBytes(US_ASCII);
    private final AcquireLeaseReply grant = grant();
    private final InodeId file = new InodeId(grant.getLease().getInode());

    @AutoClose
    private final OneMount mount = new OneMount(this::call, OneMount.answering(this::answer));

    private Runnable duringRead = () -> {};
    private boolean full;

    private AcquireLeaseReply grant() {
        byte[] append;
        var reply = AcquireLeaseReply.newBuilder().setXattrsComplete(true);
        try (var maker = new OneMount(server, OneMount.noBytes())) {
            var made =
                    maker.vfs.makeNode(CALL, InodeId.ROOT, Name.of("f"), 0100644, 0).attributes();
            reply.setInode(AttributesCodec.encode(made.withSize(4, 1)));
            reply.getLeaseBuilder().setInode(made.inode().value()).setMode(LeaseMode.WRITE);
            append = OneMount.MASTER.encrypt(made.inode().value(), "cd".getBytes(US_ASCII));
        }
        var queue = ByteBuffer.allocate(100).putLong(2).putLong(4);
        queue.putShort((short) append.length).put(append);
        return reply.setAppends(ByteString.copyFrom(queue.flip())).build();
    }

    private CompletableFuture<RpcReply> call(
            RpcMethod method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        return method == RpcMethod.ACQUIRE_LEASE
                ? Replies.of(grant)
                : server.call(method, body, payload, timeoutMs);
    }

    private Object answer(String method, Object[] arguments) {
        if (method.equals("flush") && full) {
            throw new FsException(Errno.ENOSPC);
        }
        if (method.equals("read")) {
            Runnable once = duringRead;
            duringRead = () -> {};
            once.run();
            ((ByteBuffer) arguments[2]).put(nodes);
            return true;
        }
        if (method.equals("write") && arguments[2] instanceof ByteBuffer source) {
            source.get(nodes, (int) (long) arguments[1], source.remaining());
            return true;
        }
        return null;
    }

    private String read() {
        var bytes = ByteBuffer.allocate(4);
        int _ = mount.vfs.read(CALL, file, 0, 0, bytes, false);
        return new String(bytes.array(), US_ASCII);
    }

    private void overwrite() {
        int _ = mount.vfs.write(CALL, file, 0, 1, US_ASCII.encode("XY"), 0, false, false);
    }

    private long storedCommands() {
        return server.applied().stream()
                .filter(issued -> issued.command() instanceof AppendsStoredCommand)
                .count();
    }

    @Test
    void aReadBesideAWriteShowsAllOfTheWrite() {
        assertEquals("abcd", read());
        duringRead = this::overwrite;
        assertEquals("aXYd", read());
    }

    @Test
    void theServerKeepsTheQueueUntilTheNodesHaveIt() {
        full = true;
        assertEquals(Errno.ENOSPC, assertThrows(FsException.class, this::overwrite).errno());
        assertEquals(0, storedCommands());
        assertEquals("abcd", read());
        full = false;
        overwrite();
        assertEquals(1, storedCommands());
    }

    @Test
    void theFileCanBeEmptiedWhileTheNodesAreFull() {
        full = true;
        var _ = mount.vfs.open(CALL, file, OpenFlags.WRITE_ONLY | OpenFlags.TRUNCATE);
        assertEquals(0, mount.vfs.getAttributes(CALL, file).attributes().size());
        assertEquals(0, mount.leases.appends(file).end());
    }
}
