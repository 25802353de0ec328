package org.keelfs.client.vfs;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.client.vfs.OneMount.CALL;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.meta.Replies;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcReply;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;

/**
 * A clone needs the leases and the locks of two files. {@link org.keelfs.base.LockOrder} throws at
 * a wrong order.
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@ParameterizedClass
@CsvSource({"true, true", "true, false", "false, true", "false, false"})
final class CloneLockOrderTest {
    private static final int CHUNK_BYTES = 1 << 20;

    private final OneMountServer server = new OneMountServer();
    private final OneMount mount =
            new OneMount(this::call, OneMount.answering(CloneLockOrderTest::zeros));
    private final boolean wholeFile;
    private final Created source;
    private final Created target;
    private final Map<InodeId, Long> generations = new HashMap<>();
    private int renames;

    /** Commands reach the server when this is complete. */
    private volatile CompletableFuture<Void> delivery = CompletableFuture.completedFuture(null);

    /** A restore has the lower target: the inodes of a snapshot are above all live ones. */
    CloneLockOrderTest(boolean targetIsLower, boolean wholeFile) {
        this.wholeFile = wholeFile;
        Created lower = create("lower");
        Created higher = create("higher");
        generations.putAll(Map.of(inode(lower), 101L, inode(higher), 102L));
        source = targetIsLower ? higher : lower;
        target = targetIsLower ? lower : higher;
        write(source, CHUNK_BYTES);
    }

    @AfterEach
    void unmount() {
        mount.close();
    }

    @Test
    void eitherFileMayHaveTheLowerNumber() {
        cloneSource();

        assertEquals(CHUNK_BYTES, server.attributes(inode(target)).size());
    }

    @Test
    void aWriteBackOfBothFilesEndsWhileTheCloneWaitsForIt() throws InterruptedException {
        write(target, 1);
        delivery = new CompletableFuture<>();
        Thread sender = Thread.ofPlatform().daemon().start(mount.vfs::sendSettled);
        await().until(() -> delivery.getNumberOfDependents() > 0);
        Thread cloner = Thread.ofPlatform().daemon().start(this::cloneSource);
        await().until(() -> cloner.getState() == Thread.State.WAITING);

        delivery.complete(null);

        Duration timeout = Duration.ofMillis(OneMount.TIMEOUT_MS);
        assertTrue(sender.join(timeout) && cloner.join(timeout), "deadlock");
        assertEquals(CHUNK_BYTES, server.attributes(inode(target)).size());
    }

    @Test
    void oneLeaseGoesBackWhileTheCloneWaitsForTheOther() {
        recall(inode(source));
        recall(inode(target));
        renames = 2;

        cloneSource();

        assertEquals(CHUNK_BYTES, server.attributes(inode(target)).size());
    }

    @Test
    void aCloneEndsAlthoughItNeverHasBothLeases() {
        recall(inode(target));
        renames = Integer.MAX_VALUE;

        if (wholeFile) {
            assertEquals(Errno.EBUSY, assertThrows(FsException.class, this::cloneSource).errno());
        } else {
            cloneSource();
            assertEquals(
                    CHUNK_BYTES, mount.vfs.getAttributes(CALL, inode(target)).attributes().size());
        }
    }

    private CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        return switch (method.name()) {
            case "SUBMIT" ->
                    delivery.thenCompose(_ -> server.call(method, body, payload, timeoutMs));
            case "RETURN_LEASE" -> Replies.of(ReturnLeaseReply.getDefaultInstance());
            case "ACQUIRE_LEASE" -> grant(new InodeId(((AcquireLeaseRequest) body).getInode()));
            default -> server.call(method, body, payload, timeoutMs);
        };
    }

    /** While renames are left, a request waits behind one, which recalls the other file. */
    private CompletableFuture<RpcReply> grant(InodeId file) {
        InodeId other = inode(file.equals(inode(source)) ? target : source);
        if (mount.leases.holds(other, LeaseMode.WRITE) && renames-- > 0) {
            recall(other);
        }
        long generation = generations.merge(file, 10L, Long::sum);
        return Replies.of(
                AcquireLeaseReply.newBuilder()
                        .setInode(AttributesCodec.encode(server.attributes(file)))
                        .setLease(
                                LeaseGrant.newBuilder()
                                        .setInode(file.value())
                                        .setMode(MetadataProto.LeaseMode.WRITE)
                                        .setGeneration(generation))
                        .build());
    }

    private void recall(InodeId file) {
        mount.vfs.leaseReturns().onRecalls(Replies.recall(file, generations.get(file)));
        await("the return of the lease")
                .pollInterval(Duration.ofMillis(5))
                .until(() -> !mount.leases.holds(file, LeaseMode.READ));
    }

    private static Object zeros(String method, Object[] arguments) {
        if (method.equals("read") && arguments[2] instanceof ByteBuffer buffer) {
            buffer.position(buffer.limit());
            return true;
        }
        return method.equals("write") ? true : null;
    }

    private void cloneSource() {
        if (wholeFile) {
            mount.vfs.cloneFile(CALL, inode(source), inode(target));
        } else {
            mount.vfs.copyFileRange(
                    CALL,
                    inode(source),
                    source.opened().handle(),
                    0,
                    inode(target),
                    target.opened().handle(),
                    0,
                    CHUNK_BYTES);
        }
    }

    private Created create(String name) {
        return mount.vfs.create(CALL, InodeId.ROOT, Name.of(name), 0644, OpenFlags.EXCLUSIVE);
    }

    private void write(Created file, int bytes) {
        long handle = file.opened().handle();
        mount.vfs.write(CALL, inode(file), handle, 0, ByteBuffer.allocate(bytes), 0, false, false);
    }

    private static InodeId inode(Created file) {
        return file.entry().attributes().inode();
    }
}
