package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Set;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.FileSystemStatistics;

/**
 * An open directory of a Keelfs mount, which can be bind-mounted elsewhere. All steps use the
 * descriptor, so that neither an unmount nor a symbolic link can put a local directory in its
 * place. Needs Linux 5.12 and CAP_SYS_ADMIN. Methods throw {@link FsException}, and block while the
 * mount does not respond.
 */
public final class BindSource implements AutoCloseable {
    // From linux/fcntl.h, linux/openat2.h and linux/mount.h; equal on x86-64 and arm64.
    private static final int SYS_OPEN_TREE = 428;
    private static final int SYS_MOVE_MOUNT = 429;
    private static final int SYS_OPENAT2 = 437;
    private static final int SYS_MOUNT_SETATTR = 442;
    private static final int AT_EMPTY_PATH = 0x1000;
    private static final int RESOLVE_NO_XDEV = 1;
    private static final int RESOLVE_NO_SYMLINKS = 4;
    private static final int RESOLVE_BENEATH = 8;
    private static final int OPEN_TREE_CLONE = 1;
    private static final int MOVE_MOUNT_F_EMPTY_PATH = 4;
    private static final int UMOUNT_NOFOLLOW = 8;
    private static final int MS_PRIVATE = 1 << 18;

    /** Read-only, nosuid, nodev and noexec, in mount(2), mount_setattr(2) and statfs(2) alike. */
    private static final long FLAG_BITS = 0xf;

    /** The bits of noatime and nodiratime in mount(2) and statfs(2). */
    private static final long ATIME_BITS = MountFlag.NOATIME.bit() | MountFlag.NODIRATIME.bit();

    // mount_setattr(2) has other bits for them, and must clear the former mode of access times.
    private static final long ATTR_NOATIME = 0x10;
    private static final long ATTR_ATIME_MODE = 0x70;
    private static final long ATTR_NODIRATIME = 0x80;

    // The sizes of struct open_how, mount_attr and statfs, and the offsets in the last.
    private static final int OPEN_HOW_BYTES = 24;
    private static final int MOUNT_ATTR_BYTES = 32;
    private static final int STATFS_BYTES = 120;
    private static final int STATFS_BLOCKS = 16;
    private static final int STATFS_AVAILABLE = 32;
    private static final int STATFS_FILES = 40;
    private static final int STATFS_FREE_FILES = 48;
    private static final int STATFS_NAME_BYTES = 64;
    private static final int STATFS_FLAGS = 80;

    private final int descriptor;

    private BindSource(long descriptor, Object name) {
        this.descriptor = (int) checked(descriptor, "cannot open " + name);
    }

    /**
     * Opens a directory of a mount, without following symbolic links.
     *
     * @param path from the root of the mount
     * @throws FsException ENODEV if Keelfs is not mounted there, or ENOTCONN if its mount is dead
     */
    public static BindSource open(Path mountPoint, String path) {
        FsException.require(isKeelfs(mountPoint), Errno.ENODEV, "Keelfs is not mounted");
        int flags = Libc.O_PATH | Libc.O_CLOEXEC;
        try (var root = new BindSource(Libc.CALLS.open(mountPoint.toString(), flags), mountPoint)) {
            // The mount may have ended between the check and the open(2).
            FsException.require(root.isOnKeelfs(), Errno.ENODEV, "Keelfs is not mounted");
            var _ = statfs(root.path());
            // The final dot makes the call fail for anything but a directory.
            return root.below(("./" + path + "/.").getBytes(StandardCharsets.UTF_8));
        }
    }

    /**
     * Opens a file of any type below this directory.
     *
     * @throws FsException ELOOP for a symbolic link, or EXDEV for another mount
     */
    BindSource below(byte[] path) {
        var how = new NativeBuffer(OPEN_HOW_BYTES);
        how.bytes().putLong(0, Libc.O_PATH | Libc.O_CLOEXEC).putLong(8, 0);
        how.bytes().putLong(16, RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
        long address = how.address(0, OPEN_HOW_BYTES);
        byte[] terminated = Arrays.copyOf(path, path.length + 1);
        try {
            return new BindSource(
                    Libc.CALLS.syscall(
                            SYS_OPENAT2, descriptor, terminated, address, OPEN_HOW_BYTES),
                    new String(path, StandardCharsets.UTF_8));
        } finally {
            Reference.reachabilityFence(how);
        }
    }

    /** A path that leads to this file, whatever happens to its names. */
    Path path() {
        return Path.of("/proc/self/fd/" + descriptor);
    }

    /** The inode number of this directory. */
    public long inode() {
        try {
            return (Long) Files.getAttribute(path(), "unix:ino");
        } catch (IOException e) {
            throw new FsException(Errno.EIO, "cannot examine a directory: " + e.getMessage(), e);
        }
    }

    private boolean isOnKeelfs() {
        try {
            String id =
                    Files.readString(Path.of("/proc/self/fdinfo/" + descriptor))
                            .replaceFirst("(?s).*mnt_id:\\s*(\\d+).*", "$1 ");
            return Files.readAllLines(Path.of("/proc/self/mountinfo"), StandardCharsets.ISO_8859_1)
                    .stream()
                    .anyMatch(
                            line ->
                                    line.startsWith(id)
                                            && line.matches("(?s).* - fuse(blk)?\\.keelfs .*"));
        } catch (IOException e) {
            throw new FsException(Errno.EIO, "cannot read /proc: " + e.getMessage(), e);
        }
    }

    /** Mounts this directory, and creates the target if it is missing. */
    public void bindAt(Path target, Set<MountFlag> flags) {
        int cloning = OPEN_TREE_CLONE | AT_EMPTY_PATH | Libc.O_CLOEXEC;
        try (var tree =
                new BindSource(
                        Libc.CALLS.syscall(SYS_OPEN_TREE, descriptor, "", cloning, 0, 0),
                        "a copy of the mount")) {
            // A later remount would not reach the copies that propagate to other namespaces.
            var attributes = new NativeBuffer(MOUNT_ATTR_BYTES);
            boolean isNoatime = flags.contains(MountFlag.NOATIME);
            long set =
                    (bits(flags) & FLAG_BITS)
                            | (isNoatime ? ATTR_NOATIME : 0)
                            | (flags.contains(MountFlag.NODIRATIME) ? ATTR_NODIRATIME : 0);
            attributes.bytes().putLong(0, set).putLong(8, isNoatime ? ATTR_ATIME_MODE : 0);
            attributes.bytes().putLong(16, MS_PRIVATE).putLong(24, 0);
            long address = attributes.address(0, MOUNT_ATTR_BYTES);
            long _ =
                    checked(
                            Libc.CALLS.syscall(
                                    SYS_MOUNT_SETATTR,
                                    tree.descriptor,
                                    "",
                                    AT_EMPTY_PATH,
                                    address,
                                    MOUNT_ATTR_BYTES),
                            "mount_setattr(2), which needs Linux 5.12");
            Reference.reachabilityFence(attributes);
            tree.attach(target);
        }
    }

    private void attach(Path target) {
        String to = target.toString();
        boolean isNew = Libc.CALLS.mkdir(to, 0750) == 0;
        if (!isNew && !Libc.isErrno(Errno.EEXIST)) {
            throw failure("cannot create " + target);
        }
        if (Libc.CALLS.syscall(
                        SYS_MOVE_MOUNT, descriptor, "", Libc.AT_FDCWD, to, MOVE_MOUNT_F_EMPTY_PATH)
                != 0) {
            FsException failure = failure("cannot mount on " + target);
            int _ = isNew ? Libc.CALLS.rmdir(to) : 0;
            throw failure;
        }
    }

    private static long bits(Set<MountFlag> flags) {
        return flags.stream().mapToLong(MountFlag::bit).sum();
    }

    /** Whether the target shows what {@link #bindAt} would mount there. */
    public boolean isBoundAt(Path target, Set<MountFlag> flags) {
        long expected = statfs(path()).getLong(STATFS_FLAGS) | bits(flags);
        try {
            return Files.isSameFile(path(), target)
                    && ((statfs(target).getLong(STATFS_FLAGS) ^ expected)
                                    & (FLAG_BITS | ATIME_BITS))
                            == 0;
        } catch (IOException e) {
            throw new FsException(Errno.EIO, "cannot examine " + target + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        int _ = Libc.CALLS.close(descriptor);
    }

    // ---- targets ----

    /** Resolves the links in a path as mountinfo does, without accessing its last component. */
    public static Path withRealParent(Path path) {
        Path normal = path.toAbsolutePath().normalize();
        try {
            return normal.getParent() instanceof Path parent
                    ? parent.toRealPath().resolve(normal.getFileName())
                    : normal;
        } catch (IOException _) {
            return normal; // Nothing can be mounted there.
        }
    }

    /** Whether the topmost mount on this path is of Keelfs. Does not access the mount. */
    public static boolean isKeelfs(Path path) {
        return MountPoint.mountedOn(path) instanceof MountPoint.Mounted mounted
                && mounted.type().endsWith(".keelfs");
    }

    /** Whether the process of the mount on this path has ended. */
    public static boolean isDead(Path path) {
        try {
            var _ = statfs(path);
            return false;
        } catch (FsException e) {
            return e.errno() == Errno.ENOTCONN;
        }
    }

    /** What df(1) shows for a path. */
    public static FileSystemStatistics statistics(Path path) {
        ByteBuffer found = statfs(path);
        return new FileSystemStatistics(
                found.getLong(STATFS_BLOCKS),
                found.getLong(STATFS_AVAILABLE),
                found.getLong(STATFS_FILES),
                found.getLong(STATFS_FREE_FILES),
                (int) found.getLong(STATFS_NAME_BYTES));
    }

    private static ByteBuffer statfs(Path path) {
        var result = new NativeBuffer(STATFS_BYTES);
        long address = result.address(0, STATFS_BYTES);
        long _ = checked(Libc.CALLS.statfs(path.toString(), address), "cannot examine " + path);
        return result.bytes();
    }

    /** Takes the topmost mount off a path. Processes that still use it keep it. */
    public static void detach(Path target) {
        int flags = Libc.MNT_DETACH | UMOUNT_NOFOLLOW;
        long _ = checked(Libc.CALLS.umount2(target.toString(), flags), "cannot unmount " + target);
    }

    /** Removes the empty directory of a former bind mount, if it exists. */
    public static void removeTarget(Path target) {
        if (Libc.CALLS.rmdir(target.toString()) != 0 && !Libc.isErrno(Errno.ENOENT)) {
            throw failure("cannot remove " + target);
        }
    }

    static long checked(long result, String what) {
        if (result < 0) {
            throw failure(what);
        }
        return result;
    }

    private static FsException failure(String what) {
        return new FsException(Errno.of(Libc.errno()), what + ": " + Libc.error());
    }
}
