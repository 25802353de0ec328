package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;

/**
 * A mount never holds READ on a file that is open for writing. A page fault would wait for WRITE
 * with its page locked, and the recall of READ would wait for this page.
 */
@Timeout(60)
class LateReadLeaseTest {
    private static final Name NAME = Name.of("f");

    private final OneMountServer server = new OneMountServer();
    private final AtomicReference<Runnable> beforeGrant = new AtomicReference<>(() -> {});
    private long generation = 1_000;

    @AutoClose private final OneMount mount = new OneMount(new Granting(), OneMount.noBytes());

    private final class Granting implements RpcCaller {
        @Override
        public CompletableFuture<RpcReply> call(
                Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
            if (!(body instanceof AcquireLeaseRequest request)) {
                return server.call(method, body, payload, timeoutMs);
            }
            beforeGrant.getAndSet(() -> {}).run();
            return Replies.of(
                    AcquireLeaseReply.newBuilder()
                            .setLease(grant(request.getInode(), request.getMode()))
                            .setInode(server.lookup(InodeId.ROOT, NAME).getInode())
                            .build());
        }
    }

    private LeaseGrant grant(long inode, MetadataProto.LeaseMode mode) {
        return LeaseGrant.newBuilder()
                .setInode(inode)
                .setMode(mode)
                .setGeneration(++generation)
                .build();
    }

    @Test
    void aWriterOpensTheFileWhileAReaderWaitsForItsLease() {
        var create = CreateCommand.of(InodeId.ROOT, NAME, FileType.REGULAR.modeBits());
        var made = CommandCodec.decode(server.apply(new IssuedCommand(Caller.ROOT, 5, create)));
        InodeId file = made.inodeOrThrow().inode();
        beforeGrant.set(
                () -> {
                    LeaseGrant write = grant(file.value(), MetadataProto.LeaseMode.WRITE);
                    mount.leases.onGrant(write, () -> {});
                    var _ = mount.vfs.open(OneMount.CALL, file, OpenFlags.WRITE_ONLY);
                    mount.leases.drop(file); // as a recall does
                });

        var _ = mount.vfs.open(OneMount.CALL, file, 0);

        assertTrue(mount.leases.holds(file, LeaseMode.WRITE), "READ beside a writable handle");
    }
}
