package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.keelfs.client.activity.Processes;
import org.keelfs.model.LinuxCapability;

/** Finds out, without mounting anything, whether this process could mount. Stateless. */
public final class FuseSupport {
    private static final long CAP_SYS_PTRACE = 1L << 19;

    private FuseSupport() {}

    /**
     * Opens /dev/fuse, and checks that this user has the means to mount it.
     *
     * @throws MountException with the problem and its remedy, as a mount would report them
     */
    public static void requireUsable() throws IOException {
        if (!Mounting.isRoot() && Files.exists(Device.PATH)) {
            Mounting.requireDeviceAccess();
        }
        Device.open().close();
        if (!Mounting.isRoot()) {
            var _ = Fusermount.command();
        } else if (!has(LinuxCapability.SYS_ADMIN.bit())) {
            throw new MountException(
                    "root lacks the capability to mount. In a container: --cap-add SYS_ADMIN");
        }
    }

    private static boolean has(long capabilities) {
        try {
            String effective =
                    Processes.status((int) ProcessHandle.current().pid())
                            .getOrDefault("CapEff", "0");
            return (Long.parseUnsignedLong(effective, 16) & capabilities) == capabilities;
        } catch (IOException _) {
            return false;
        }
    }

    /** Whether this process may inspect the processes of all users in /proc. */
    static boolean mayInspectAll() {
        return has(CAP_SYS_PTRACE | LinuxCapability.DAC_READ_SEARCH.bit());
    }

    /**
     * What a mount by this process would need in order to inspect its applications, if anything.
     */
    public static Optional<String> inspectionRemedy() {
        if (mayInspectAll()) {
            return Optional.empty();
        }
        if (Mounting.isRoot()) {
            return Optional.of("Grant the capabilities SYS_PTRACE and DAC_READ_SEARCH (--cap-add)");
        }
        return setting("kernel.yama.ptrace_scope")
                .map(_ -> "Mount as root, or set kernel.yama.ptrace_scope to 0");
    }

    /** Describes a setting that makes the kernel abort a mount after a long request, if any. */
    public static Optional<String> requestTimeout() {
        return setting("fs.fuse.max_request_timeout")
                .or(() -> setting("fs.fuse.default_request_timeout"))
                .map(
                        set ->
                                set
                                        + ", so the kernel aborts a mount if one call waits that many seconds");
    }

    /** "NAME is VALUE" for a sysctl that exists and is not 0. */
    private static Optional<String> setting(String name) {
        try {
            String value =
                    Files.readAllLines(Path.of("/proc/sys", name.replace('.', '/'))).getFirst();
            return value.equals("0") ? Optional.empty() : Optional.of(name + " is " + value);
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /** The release of the running kernel, as in uname(2). Empty without /proc. */
    public static String kernelRelease() {
        return Negotiation.kernelRelease();
    }

    /** Whether the kernel is older than Linux 5.4, whose FUSE protocol a mount needs. */
    public static boolean isKernelTooOld() {
        return Negotiation.isBefore(kernelRelease(), 5, 4);
    }

    /**
     * Returns whether the kernel is too old to cache a mount's directory entries. That came with
     * Linux 6.2, and with the stable updates of 6.1.
     */
    public static boolean lacksNameCache() {
        return Negotiation.isBefore(kernelRelease(), 6, 1);
    }
}
