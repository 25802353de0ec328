package org.keelfs.client.vfs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.lease.LeaseVerdict;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcReply;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.LeaseMode;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.ResumeReply;

/** A conflict has cost a file its dirty data. The loss is not silent, and its error ends. */
@Timeout(60)
final class ReportedLossTest {
    private static final Call CALL = OneMount.CALL;

    private final OneMountServer server = new OneMountServer();
    private final CompletableFuture<Boolean> resumed = new CompletableFuture<>();

    @AutoClose
    private final OneMount mount =
            new OneMount(
                    this::call,
                    OneMount.answering((method, _) -> method.equals("write") ? true : null));

    private InodeId file;
    private long writer;

    /** The first renewal reports a suspension, during which all leases were lost. */
    private CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        return switch (method.name()) {
            case "RENEW" -> {
                if (((RenewRequest) body).getReclaimedIncarnation() == 2) {
                    resumed.complete(true);
                }
                var reply = RenewReply.newBuilder().setServerIncarnation(2);
                yield Replies.of(reply.setSuspended(!resumed.isDone()).build());
            }
            case "BEGIN_RESUME", "RESUME" -> Replies.of(ResumeReply.getDefaultInstance());
            case "RECLAIM_LEASES" -> {
                int count = ((ReclaimLeasesRequest) body).getLeasesCount();
                yield Replies.of(
                        ReclaimLeasesReply.newBuilder()
                                .addAllGenerations(Collections.nCopies(count, 0L))
                                .addAllVerdicts(
                                        Collections.nCopies(count, LeaseVerdict.LOST.ordinal()))
                                .build());
            }
            case "ACQUIRE_LEASE" ->
                    Replies.of(
                            AcquireLeaseReply.newBuilder()
                                    .setInode(AttributesCodec.encode(server.attributes(file)))
                                    .setLease(
                                            LeaseGrant.newBuilder()
                                                    .setInode(file.value())
                                                    .setMode(LeaseMode.WRITE)
                                                    .setGeneration(1_000))
                                    .build());
            default -> server.call(method, body, payload, timeoutMs);
        };
    }

    @BeforeEach
    void loseAWrite() {
        Created made = mount.vfs.createUnnamed(CALL, InodeId.ROOT, 0600, OpenFlags.READ_WRITE);
        file = made.entry().attributes().inode();
        writer = made.opened().handle();
        mount.vfs.write(CALL, file, writer, 0, ByteBuffer.allocate(10), 0, false, false);
        mount.session.renew();
        resumed.join();
    }

    private long open(int flags) {
        return mount.vfs.open(CALL, file, flags).handle();
    }

    private int read(long handle) {
        return mount.vfs.read(CALL, file, handle, 0, ByteBuffer.allocate(10), false);
    }

    private static void assertFails(Executable call) {
        assertEquals(Errno.EIO, assertThrows(FsException.class, call).errno());
    }

    @Test
    void readsFailUntilFsyncHasReportedTheLoss() {
        long reader = open(OpenFlags.READ_ONLY);
        assertFails(() -> read(reader));
        assertFails(() -> mount.vfs.fsync(CALL, file, writer, false));
        assertEquals(0, read(reader));
    }

    @Test
    void readsFailUntilSyncfsHasReportedTheLoss() {
        assertFails(() -> read(writer));
        assertFails(() -> mount.vfs.finalFlush().syncAndReport(true));
        assertEquals(0, read(writer));
    }

    /** The kernel ignores a failed read-ahead, so a single failure would reach no program. */
    @Test
    void readsFailUntilAProgramThatCouldNotReadHasClosedTheFile() {
        mount.vfs.release(CALL, file, open(OpenFlags.READ_ONLY), 0, false);
        long reader = open(OpenFlags.READ_ONLY);
        assertFails(() -> read(reader));
        assertFails(() -> read(reader));
        mount.vfs.release(CALL, file, reader, 0, false);
        assertEquals(0, read(open(OpenFlags.READ_ONLY)));
    }

    @Test
    void neitherThePageCacheNorACopyHidesTheLoss() {
        Opened reader = mount.vfs.open(CALL, file, OpenFlags.READ_ONLY);
        assertTrue(reader.directIo());
        assertFails(
                () ->
                        mount.vfs.copyFileRange(
                                CALL, file, reader.handle(), 0, file, writer, 4_096, 10));
    }

    @Test
    void aFileThatIsWrittenAnewCanBeRead() {
        assertEquals(0, read(open(OpenFlags.READ_WRITE | OpenFlags.TRUNCATE)));
    }

    @Test
    void closeReportsOnlyLossesThatAreNewerThanItsDescriptor() {
        long later = open(OpenFlags.READ_WRITE);
        mount.vfs.flush(CALL, file, later, 0);
        assertFails(() -> mount.vfs.flush(CALL, file, writer, 0));
        assertFails(() -> mount.vfs.fsync(CALL, file, later, false));
    }
}
