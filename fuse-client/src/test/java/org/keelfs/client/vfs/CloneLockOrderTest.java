package org.keelfs.client.vfs;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.client.vfs.OneMount.CALL;

import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcReply;

/** A clone locks two files. {@link org.keelfs.base.RankedLock} throws at a wrong order. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@ParameterizedClass
@CsvSource({"true, true", "true, false", "false, true", "false, false"})
final class CloneLockOrderTest {
    private static final int CHUNK_BYTES = 1 << 20;

    private final OneMountServer server = new OneMountServer();
    private final OneMount mount =
            new OneMount(
                    this::call,
                    OneMount.answering((method, _) -> method.equals("write") ? true : null));
    private final boolean wholeFile;
    private final Created source;
    private final Created target;

    /** Commands reach the server when this is complete. */
    private volatile CompletableFuture<Void> delivery = CompletableFuture.completedFuture(null);

    /** A restore has the lower target: the inodes of a snapshot are above all live ones. */
    CloneLockOrderTest(boolean targetIsLower, boolean wholeFile) {
        this.wholeFile = wholeFile;
        Created lower = create("lower");
        Created higher = create("higher");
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

    private CompletableFuture<RpcReply> call(
            RpcMethod method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        return method == RpcMethod.SUBMIT
                ? delivery.thenCompose(_ -> server.call(method, body, payload, timeoutMs))
                : server.call(method, body, payload, timeoutMs);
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
