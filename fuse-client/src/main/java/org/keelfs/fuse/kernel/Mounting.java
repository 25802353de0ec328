package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.fuse.kernel.MountOptions.Syncfs;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Mounts and unmounts FUSE file systems, with mount(2) and umount2(2) as root and with
 * fusermount3(1) as an ordinary user. Stateless.
 */
public final class Mounting {
    private static final Logger LOG = LoggerFactory.getLogger(Mounting.class);

    private static final String TYPE = "fuse.keelfs";
    static final String BLOCK_TYPE = "fuseblk.keelfs";

    private static final Path FUSE_CONF = Path.of("/etc/fuse.conf");
    private static final int FUSERMOUNT_WAIT_S = 30;

    // From linux/mount.h and linux/fcntl.h. These calls have the same numbers on x86-64 and arm64.
    private static final int SYS_OPEN_TREE = 428;
    private static final int SYS_MOVE_MOUNT = 429;
    private static final int OPEN_TREE_CLONE = 1;
    private static final int MOVE_MOUNT_F_EMPTY_PATH = 4;
    private static final int MOVE_MOUNT_BENEATH = 0x200;

    private static final long MS_REMOUNT = 32;

    private Mounting() {}

    static boolean isRoot() {
        return Libc.CALLS.geteuid() == 0;
    }

    /**
     * Mounts a new connection on a directory that {@link MountPoint#checked} returned. It replaces
     * a dead mount there.
     */
    static Device mount(Path dir, MountOptions options) {
        if (!isRoot()) {
            if (options.syncfs() == Syncfs.ON) {
                throw new MountException(
                        "the option syncfs needs root; `keelfs sync DIR` works without it");
            }
            MountPoint.unmountIfDead(dir);
            return mountAsUser(dir, options);
        }
        if (!MountPoint.isDead(dir)) {
            MountPoint.refuseMounted(dir);
            return mountAsRoot(dir, options);
        }
        Device device = mountAsRoot(dir, options);
        LOG.warn("replacing the dead mount on {}", dir);
        try {
            removeCovered(dir);
        } catch (MountException e) {
            device.close();
            throw e;
        }
        return device;
    }

    /**
     * Removes the mount under the topmost one. A clone of the topmost mount is attached beneath the
     * other one, so that applications never see the local directory in between. Linux before 6.5
     * refuses this, and exposes the local directory between two system calls.
     */
    private static void removeCovered(Path dir) {
        int flags = OPEN_TREE_CLONE | Libc.O_CLOEXEC;
        int clone =
                (int)
                        Libc.CALLS.syscall(
                                SYS_OPEN_TREE, Libc.AT_FDCWD, dir.toString(), flags, "", 0);
        if (clone < 0) {
            LOG.warn("the dead mount stays under the new one: open_tree: {}", Libc.error());
            return;
        }
        try {
            unmountAsRoot(dir, true);
            boolean isBeneath = attach(clone, dir, MOVE_MOUNT_BENEATH);
            unmountAsRoot(dir, true);
            if (!isBeneath && !attach(clone, dir, 0)) {
                throw new MountException("cannot mount on " + dir + ": " + Libc.error());
            }
        } finally {
            int _ = Libc.CALLS.close(clone);
        }
    }

    private static boolean attach(int clone, Path dir, int flags) {
        int all = flags | MOVE_MOUNT_F_EMPTY_PATH;
        return Libc.CALLS.syscall(SYS_MOVE_MOUNT, clone, "", Libc.AT_FDCWD, dir.toString(), all)
                == 0;
    }

    private static Device mountAsRoot(Path dir, MountOptions options) {
        if (options.syncfs() == Syncfs.ON) {
            return mountOnLoopDevice(dir, options);
        }
        if (obstacleToSync(dir, options).isEmpty()) {
            try {
                return mountOnLoopDevice(dir, options);
            } catch (MountException e) {
                LOG.info("Mounting without a loop device: {}", e.getMessage());
            }
        }
        return mountAsRoot(dir, options, TYPE);
    }

    /** Why a mount with these options does not try the type fuseblk; empty if it does. */
    static String obstacleToSync(Path dir, MountOptions options) {
        if (options.syncfs() == Syncfs.OFF) {
            return "it was mounted with the setting syncfs=false";
        }
        return options.flags().contains(MountFlag.RO)
                ? "it was mounted read-only"
                : SyncSupport.obstacle(dir);
    }

    private static Device mountOnLoopDevice(Path dir, MountOptions options) {
        try (var _ = new LoopDevice(options.source())) {
            return mountAsRoot(dir, options, BLOCK_TYPE);
        }
    }

    private static Device mountAsRoot(Path dir, MountOptions options, String type) {
        Device device = Device.open();
        // Without flags setuid programs and device nodes work, as on any mount by root.
        long flags = bits(options.flags());
        String data =
                "fd=%d,rootmode=40000,user_id=0,group_id=0".formatted(device.fd())
                        + (type.equals(BLOCK_TYPE) ? ",blksize=4096" : "")
                        + (options.kernelChecks() ? ",default_permissions" : "")
                        + (options.allowOther() ? ",allow_other" : "");
        if (Libc.CALLS.mount(options.source(), dir.toString(), type, flags, data) != 0) {
            boolean denied = Libc.isErrno(Errno.EPERM);
            String error = Libc.error();
            device.close();
            throw new MountException(
                    "cannot mount on %s: %s%s"
                            .formatted(
                                    dir,
                                    error,
                                    denied ? " (in a container: --cap-add SYS_ADMIN)" : ""));
        }
        return device;
    }

    /** Replaces the flags of the mount on a directory. */
    public static void remount(Path dir, Set<MountFlag> flags) {
        if (Libc.CALLS.mount("", dir.toString(), "", MS_REMOUNT | bits(flags), "") != 0) {
            throw new MountException("cannot remount " + dir + ": " + Libc.error());
        }
    }

    private static long bits(Set<MountFlag> flags) {
        return flags.stream().mapToLong(MountFlag::bit).sum();
    }

    /** Throws unless this user may read and write /dev/fuse. */
    static void requireDeviceAccess() {
        if (!Files.isReadable(Device.PATH) || !Files.isWritable(Device.PATH)) {
            throw new MountException(
                    "%s is not open to this user; as root: chmod 666 %s"
                            .formatted(Device.PATH, Device.PATH));
        }
    }

    private static Device mountAsUser(Path dir, MountOptions options) {
        requireDeviceAccess();
        var words = new ArrayList<String>();
        words.add("fsname=" + options.source().replace("\\", "\\\\").replace(",", "\\,"));
        words.add("subtype=keelfs");
        words.add("nosuid");
        words.add("nodev");
        words.addAll(options.words());
        if (options.kernelChecks()) {
            words.add("default_permissions");
        }
        if (options.allowOther() && usersMayAllowOther()) {
            words.add("allow_other");
        }
        return new Device(
                Fusermount.mount(List.of("-o", String.join(",", words), "--", dir.toString())));
    }

    private static boolean usersMayAllowOther() {
        try {
            if (Files.readAllLines(FUSE_CONF, StandardCharsets.ISO_8859_1).stream()
                    .anyMatch(line -> line.strip().equals("user_allow_other"))) {
                return true;
            }
        } catch (IOException e) {
            // An unreadable file is treated as one without the line.
        }
        LOG.info("other users will not see this mount: {} has no line user_allow_other", FUSE_CONF);
        return false;
    }

    /**
     * Unmounts. With {@code lazily}, a busy mount is detached from the tree, and the processes that
     * use it keep it.
     */
    static void unmount(Path dir, boolean lazily) {
        if (isRoot()) {
            unmountAsRoot(dir, lazily);
        } else {
            unmountAsUser(dir, lazily);
        }
    }

    private static void unmountAsRoot(Path dir, boolean lazily) {
        if (MountPoint.isTrigger(dir)) {
            return; // The mount has already expired.
        }
        if (Libc.CALLS.umount2(dir.toString(), lazily ? Libc.MNT_DETACH : 0) == 0) {
            return;
        }
        if (Libc.isErrno(Errno.EBUSY)) {
            throw busy(dir);
        }
        // EINVAL means that the mount is gone already.
        if (!Libc.isErrno(Errno.EINVAL)) {
            throw new MountException("cannot unmount " + dir + ": " + Libc.error());
        }
    }

    private static MountException busy(Path dir) {
        List<String> users = MountPoint.users(dir);
        return new MountException(
                "cannot unmount %s: it is in use%s"
                        .formatted(dir, users.isEmpty() ? "" : " by " + String.join(", ", users)));
    }

    private static void unmountAsUser(Path dir, boolean lazily) {
        var command = new ArrayList<>(List.of(Fusermount.command(), "-u"));
        if (lazily) {
            command.add("-z");
        }
        command.addAll(List.of("--", dir.toString()));
        try {
            Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
            process.getOutputStream().close();
            var said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (!process.waitFor(FUSERMOUNT_WAIT_S, TimeUnit.SECONDS)) {
                process.destroyForcibly();
                throw new MountException("%s did not end".formatted(String.join(" ", command)));
            }
            // As for root, a mount that is gone already is no failure.
            if (process.exitValue() != 0 && MountPoint.mountedOn(dir) != null) {
                throw said.contains("busy")
                        ? busy(dir)
                        : new MountException("cannot unmount %s: %s".formatted(dir, said.strip()));
            }
        } catch (IOException e) {
            throw new MountException("cannot run " + command.getFirst() + ": " + e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new MountException("interrupted while unmounting " + dir, e);
        }
    }

    /** Sets the kernel's read-ahead of a mounted file system. INIT can only lower it. */
    static void setReadAhead(MountPoint.@Nullable Mounted mounted, int kilobytes) {
        if (kilobytes <= 0 || mounted == null) {
            return;
        }
        String suffix = mounted.type().equals(BLOCK_TYPE) ? "-fuseblk" : "";
        Path file = Path.of("/sys/class/bdi", mounted.device() + suffix, "read_ahead_kb");
        try {
            Files.writeString(file, kilobytes + "\n");
        } catch (IOException e) {
            LOG.info(
                    "buffered reads stay at 128 KiB a request: cannot write {} ({}). As root: echo {} > {}",
                    file,
                    e.getMessage(),
                    kilobytes,
                    file);
        }
    }
}
