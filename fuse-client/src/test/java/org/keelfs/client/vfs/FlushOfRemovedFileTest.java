package org.keelfs.client.vfs;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.data.FileData;
import org.keelfs.client.data.TestMounts;
import org.keelfs.client.namespace.OneMountServer;
import org.keelfs.client.quorum.MemoryCluster;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.UnlinkCommand;

/** Quotas, snapshots and sync(2) flush all files, including those that are being removed. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class FlushOfRemovedFileTest {
    private static final Name NAME = Name.of("f");
    private static final Call CALL = OneMount.CALL;

    private final MemoryCluster cluster = new MemoryCluster(2);
    @AutoClose private final TestMounts mounts = new TestMounts(cluster);
    private final FileData data = mounts.mount(60_000, 5_000);
    private final OneMountServer server = new OneMountServer();
    @AutoClose private final OneMount mount = new OneMount(server, data);
    private final Vfs vfs = mount.vfs;
    private InodeId directory;
    private InodeId file;
    private long handle;

    @BeforeEach
    void writeFile() {
        directory = vfs.makeDirectory(CALL, InodeId.ROOT, Name.of("d"), 0755).attributes().inode();
        Created made = vfs.create(CALL, directory, NAME, 0644, OpenFlags.EXCLUSIVE);
        file = made.entry().attributes().inode();
        handle = made.opened().handle();
        vfs.write(CALL, file, handle, 0, ByteBuffer.allocate(4096), 0, false, false);
    }

    private void closeFile() {
        vfs.release(CALL, file, handle, 0, false);
    }

    /** Runs {@code meanwhile} while {@code flush} waits for the layout of the file. */
    private void flushAround(Runnable flush, Runnable meanwhile) {
        var layouts = new CompletableFuture<Boolean>();
        cluster.leaseGranted = layouts;
        var flushed = CompletableFuture.runAsync(flush, cluster.workers);
        await().until(() -> cluster.layoutCalls.get() > 0);
        meanwhile.run();
        layouts.complete(true);
        flushed.join();
    }

    /** The removed file ends at its last close, or when its grace period is over. */
    private void removeFile() {
        vfs.unlink(CALL, directory, NAME);
        closeFile();
        await().until(
                        () -> {
                            vfs.sendSettled();
                            return !data.isDirty(file);
                        });
    }

    private void removeAtTheServer() {
        var unlink = new UnlinkCommand(directory, NAME, false);
        assertEquals(0, server.apply(new IssuedCommand(Caller.ROOT, 5, unlink)).getErrno());
    }

    @Test
    void aFlushSucceedsIfItsFileIsRemovedMeanwhile() {
        flushAround(() -> data.flush(file), this::removeFile);
    }

    @Test
    void aFlushOfAllFilesSucceedsIfOneIsRemovedMeanwhile() {
        flushAround(vfs.finalFlush()::flushAll, this::removeFile);
        assertEquals(List.of(), vfs.finalFlush().unsaved());
    }

    @Test
    void aFlushFailsIfItsLeaseIsLostMeanwhile() {
        var e =
                assertThrows(
                        CompletionException.class,
                        () -> flushAround(vfs.finalFlush()::flushAll, () -> data.abandon(file)));
        assertEquals(Errno.EIO, ((FsException) e.getCause()).errno());
    }

    /** The file grows after the flush has stored it, so that its size is sent in a second step. */
    @Test
    void aFlushOfAllFilesSucceedsIfTheServerRefusesTheSizeOfARemovedFile() {
        flushAround(
                vfs.finalFlush()::flushAll,
                () -> {
                    vfs.write(CALL, file, handle, 4096, ByteBuffer.allocate(4096), 0, false, false);
                    closeFile();
                    removeAtTheServer();
                });
        assertEquals(List.of(), vfs.finalFlush().unsaved());
    }
}
