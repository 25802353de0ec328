package org.keelfs.fuse.kernel;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.keelfs.base.Errno;
import org.keelfs.fuse.kernel.protocol.FuseStructs;

/**
 * One file descriptor of /dev/fuse, with its queue of requests. A reply must be written to the
 * descriptor from which its request was read. On the data path, only this class passes memory
 * addresses to the kernel. Thread-safe.
 */
final class Device implements AutoCloseable {
    static final Path PATH = Path.of("/dev/fuse");
    private static final int CLOSED = -1;

    // These calls have the same numbers on x86-64 and arm64.
    private static final int SYS_PIDFD_OPEN = 434;
    private static final int SYS_PIDFD_GETFD = 438;

    private final AtomicInteger fd;

    Device(int fd) {
        this.fd = new AtomicInteger(fd);
    }

    /** Opens a descriptor without a connection. */
    static Device open() {
        int fd = Libc.CALLS.open(PATH.toString(), Libc.O_RDWR | Libc.O_CLOEXEC);
        if (fd < 0) {
            throw new MountException(
                    "cannot open %s: %s. %s"
                            .formatted(
                                    PATH,
                                    Libc.error(),
                                    Libc.isErrno(Errno.ENOENT) || Libc.isErrno(Errno.ENODEV)
                                            ? "Load the kernel module: modprobe fuse"
                                            : "In a container: --device /dev/fuse --cap-add SYS_ADMIN"));
        }
        return new Device(fd);
    }

    /** Duplicates a descriptor of another process, with pidfd_getfd(2). */
    static Device copyFrom(long process, int descriptor) {
        long handle = Libc.CALLS.syscall(SYS_PIDFD_OPEN, process, 0, 0);
        long copy = handle < 0 ? -1 : Libc.CALLS.syscall(SYS_PIDFD_GETFD, handle, descriptor, 0);
        String error = Libc.error();
        int _ = Libc.CALLS.close((int) handle);
        if (copy < 0) {
            throw new MountException(
                    "cannot get the connection of process %d, which needs CAP_SYS_PTRACE: %s"
                            .formatted(process, error));
        }
        return new Device((int) copy);
    }

    /** Attaches this unused descriptor to the connection of another, with a queue of its own. */
    void join(Device connected) {
        var source = new NativeBuffer(Integer.BYTES);
        source.bytes().putInt(0, connected.fd());
        long request = Integer.toUnsignedLong(FuseStructs.DEV_IOC_CLONE);
        if (Libc.CALLS.ioctl(fd(), request, source.address(0, Integer.BYTES)) != 0) {
            throw new MountException(
                    "cannot clone the descriptor of " + PATH + ": " + Libc.error());
        }
    }

    int fd() {
        return fd.get();
    }

    /**
     * Reads one whole request to {@code offset}. Returns its length or the negative errno. Blocks.
     */
    int read(NativeBuffer into, int offset) {
        int capacityLeft = into.capacity() - offset;
        long n = Libc.CALLS.read(fd(), into.address(offset, capacityLeft), capacityLeft);
        return n >= 0 ? (int) n : -Libc.errno();
    }

    /** Writes one whole reply or notification. Returns 0 or the negative errno. */
    int write(NativeBuffer from, int offset, int length) {
        long n = Libc.CALLS.write(fd(), from.address(offset, length), length);
        return n >= 0 ? 0 : -Libc.errno();
    }

    @Override
    public void close() {
        int open = fd.getAndSet(CLOSED);
        if (open != CLOSED) {
            int _ = Libc.CALLS.close(open);
        }
    }

    /** A small direct buffer in host order for a struct of the C library. */
    static ByteBuffer struct(int bytes) {
        return ByteBuffer.allocateDirect(bytes).order(ByteOrder.nativeOrder());
    }
}
