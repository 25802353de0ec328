package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import org.keelfs.base.Errno;

/**
 * An empty loop device (loop(4)), which a mount of type fuseblk needs as its source. The kernel
 * frees the device when its last user is gone, even after kill -9.
 *
 * <p>Until {@link #close}, the given relative name resolves to the device for the current platform
 * thread, so that /proc/mounts shows the volume as the source.
 */
final class LoopDevice implements AutoCloseable {
    static final Path CONTROL = Path.of("/dev/loop-control");

    // From linux/loop.h, linux/memfd.h and linux/sched.h.
    private static final int LOOP_CTL_GET_FREE = 0x4C82;
    private static final int LOOP_CONFIGURE = 0x4C0A;
    private static final int CONFIG_BYTES = 304;
    private static final int CONFIG_FLAGS_AT = 60;
    private static final int LO_FLAGS_AUTOCLEAR = 4;
    private static final int MFD_CLOEXEC = 1;
    private static final int CLONE_FS = 0x200;

    /**
     * Limit on attempts, which are needed because another process may take the free device first.
     */
    private static final int ATTEMPTS_MAX = 20;

    /** Cleanup actions, in reverse order of the setup steps. */
    private final Deque<Runnable> undo = new ArrayDeque<>();

    /**
     * @throws MountException with a message for the user
     */
    LoopDevice(String name) {
        try {
            Path device = attach();
            Path directory = Files.createTempDirectory("keelfs-loop-");
            undo.push(directory.toFile()::delete);
            Path link = directory.resolve(name);
            Path at = directory;
            for (Path part : Path.of(name)) {
                at = at.resolve(part);
                undo.push(
                        (at.equals(link)
                                                ? Files.createSymbolicLink(link, device)
                                                : Files.createDirectory(at))
                                        .toFile()
                                ::delete);
            }
            String before = Path.of("").toAbsolutePath().toString();
            int _ = checked(Libc.CALLS.unshare(CLONE_FS), "unshare");
            int _ = checked(Libc.CALLS.chdir(directory.toString()), "chdir");
            undo.push(() -> Libc.CALLS.chdir(before));
        } catch (IOException e) {
            close();
            throw new MountException("the option syncfs needs a loop device: " + e.getMessage(), e);
        }
    }

    private Path attach() throws IOException {
        int control = open(CONTROL.toString());
        int empty = owned(Libc.CALLS.memfd_create("keelfs", MFD_CLOEXEC), "memfd_create");
        ByteBuffer config =
                Device.struct(CONFIG_BYTES)
                        .putInt(0, empty)
                        .putInt(CONFIG_FLAGS_AT, LO_FLAGS_AUTOCLEAR);
        for (int attempt = 1; ; attempt++) {
            String device =
                    deviceFile(
                            checked(
                                    Libc.CALLS.ioctl(control, LOOP_CTL_GET_FREE, 0),
                                    "no free device"));
            int result = Libc.CALLS.ioctl(open(device), LOOP_CONFIGURE, Libc.address(config));
            Reference.reachabilityFence(config);
            if (result == 0 || !Libc.isErrno(Errno.EBUSY) || attempt == ATTEMPTS_MAX) {
                int _ = checked(result, device);
                return Path.of(device);
            }
        }
    }

    /** The /dev of a container has only the devices that existed at its start. */
    private static String deviceFile(int index) throws IOException {
        String device = "/dev/loop" + index;
        if (!Files.exists(Path.of(device))) {
            String[] numbers =
                    Files.readString(Path.of("/sys/block/loop" + index, "dev"))
                            .strip()
                            .split(":", 2);
            var mknod =
                    new ProcessBuilder("mknod", "-m", "600", device, "b", numbers[0], numbers[1]);
            var _ = mknod.start().onExit().join(); // The open reports a failure.
        }
        return device;
    }

    private int open(String path) throws IOException {
        return owned(Libc.CALLS.open(path, Libc.O_RDWR | Libc.O_CLOEXEC), path);
    }

    private int owned(int result, String what) throws IOException {
        int fd = checked(result, what);
        undo.push(() -> Libc.CALLS.close(fd));
        return fd;
    }

    private static int checked(int result, String what) throws IOException {
        if (result < 0) {
            throw new IOException(what + ": " + Libc.error());
        }
        return result;
    }

    @Override
    public void close() {
        undo.forEach(Runnable::run);
        undo.clear();
    }
}
