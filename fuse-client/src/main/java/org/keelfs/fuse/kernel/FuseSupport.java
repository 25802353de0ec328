package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.keelfs.model.LinuxCapability;

/** Finds out, without mounting anything, whether this process could mount. Stateless. */
public final class FuseSupport {
    private static final String CAPABILITIES = "CapEff:";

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
        } else if (lacksSysAdmin()) {
            throw new MountException(
                    "root lacks the capability to mount. In a container: --cap-add SYS_ADMIN");
        }
    }

    private static boolean lacksSysAdmin() throws IOException {
        return Files.readAllLines(Path.of("/proc/self/status")).stream()
                .filter(line -> line.startsWith(CAPABILITIES))
                .map(line -> line.substring(CAPABILITIES.length()).strip())
                .anyMatch(
                        hex ->
                                (Long.parseUnsignedLong(hex, 16) & LinuxCapability.SYS_ADMIN.bit())
                                        == 0);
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
     * Returns whether the kernel is older than Linux 6.2, in which case it is not allowed to cache
     * a mount's directory entries.
     */
    public static boolean lacksNameCache() {
        return Negotiation.isBefore(kernelRelease(), 6, 2);
    }
}
