package org.keelfs.cli.block;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.api.BlockDevice;
import org.keelfs.client.api.BlockDevice.Extent;

/**
 * Wraps a block device, and records in a marker file next to its socket whether it has unflushed
 * writes. NBD cannot tell a reconnect from a new client, so a restarted server would acknowledge a
 * flush of writes that its predecessor has lost. The marker keeps the next server from starting in
 * that case. It contains the boot id, because a reboot terminates all clients of the socket.
 * Thread-safe.
 */
final class MarkedDevice implements BlockDevice, AutoCloseable {
    static final String ACCEPT = "--accept-lost-writes";

    private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");

    private final BlockDevice device;
    private final Path path;
    private final byte[] bootId = Files.readAllBytes(BOOT_ID);

    /** Not a FileChannel, because interrupting one request would close that. */
    private final RandomAccessFile marker;

    @GuardedBy("this")
    private long changes;

    @GuardedBy("this")
    private boolean isMarked;

    /** Replaces the marker of an earlier server. */
    MarkedDevice(BlockDevice device, Path socket) throws IOException {
        this.device = device;
        this.path = markerOf(socket);
        Files.deleteIfExists(path);
        this.marker = new RandomAccessFile(Files.createFile(path).toFile(), "rw");
    }

    static Path markerOf(Path socket) {
        return Path.of(socket + ".unflushed");
    }

    /** Throws if the last server on this socket has ended with unflushed writes since the boot. */
    static void requireFlushed(Path socket) throws IOException {
        Path path = markerOf(socket);
        if (Files.isRegularFile(path) && Files.mismatch(path, BOOT_ID) < 0) {
            throw new CliException(
                    ExitCode.UNSAVED,
                    "the last server on %s has ended with unflushed writes, which may be lost: stop its clients, then start with %s"
                            .formatted(socket, ACCEPT));
        }
    }

    @Override
    public long size() {
        return device.size();
    }

    @Override
    public int blockBytesMin() {
        return device.blockBytesMin();
    }

    @Override
    public void read(long offset, ByteBuffer target) {
        device.read(offset, target);
    }

    @Override
    public List<Extent> extents(long offset, long length) {
        return device.extents(offset, length);
    }

    @Override
    public void write(long offset, ByteBuffer source) {
        device.write(offset, source);
        beforeAnswer();
    }

    @Override
    public void trim(long offset, long length) {
        device.trim(offset, length);
        beforeAnswer();
    }

    private synchronized void beforeAnswer() {
        changes++;
        mark(device.hasWriteCache());
    }

    @Override
    public void flush() {
        long covered;
        synchronized (this) {
            covered = changes;
        }
        device.flush();
        synchronized (this) {
            mark(isMarked && changes != covered);
        }
    }

    /** The page cache outlives this process, so the marker needs no sync. */
    @GuardedBy("this")
    private void mark(boolean unflushed) {
        if (unflushed == isMarked) {
            return;
        }
        try {
            marker.seek(0);
            marker.write(unflushed ? bootId : new byte[bootId.length]);
            isMarked = unflushed;
        } catch (IOException e) {
            throw new FsException(Errno.EIO, "cannot write " + path + ": " + e.getMessage(), e);
        }
    }

    /** Flushes. The marker stays if writes are unflushed after that. */
    @Override
    public void close() throws IOException {
        try (marker) {
            flush();
        } finally {
            synchronized (this) {
                if (!isMarked) {
                    Files.deleteIfExists(path);
                }
            }
        }
    }
}
