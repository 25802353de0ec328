package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;

/**
 * Finds out whether a mount can have the type fuseblk. Linux passes sync(2), syncfs(2), umount(2)
 * and a remount to no other FUSE mount. Stateless.
 */
public final class SyncSupport {
    // The inode numbers of the host's namespaces, from linux/nsfs.h.
    private static final long HOST_MOUNTS = 0xEFFF_FFF8L;
    private static final long HOST_PIDS = 0xEFFF_FFFCL;

    private SyncSupport() {}

    /**
     * Returns why a mount by this process on this directory would not be told of sync(2), or an
     * empty string.
     */
    public static String obstacle(Path dir) {
        if (isKernelTooOld()) {
            return "the kernel is older than Linux 6.18";
        }
        if (!Mounting.isRoot()) {
            return "only root can use a loop device";
        }
        if (!Files.isWritable(LoopDevice.CONTROL)) {
            return LoopDevice.CONTROL + " is not available";
        }
        // The last process of a killed container would unmount its own file system, and then wait
        // forever for the reply to DESTROY.
        return reachesHost(dir) ? "" : "it is in a container, and does not propagate to the host";
    }

    static boolean isKernelTooOld() {
        return Negotiation.isBefore(Negotiation.kernelRelease(), 6, 18);
    }

    private static boolean reachesHost(Path dir) {
        try {
            if (namespace("mnt") == HOST_MOUNTS) {
                return true;
            }
            if (namespace("pid") != HOST_PIDS) {
                return false;
            }
            List<String> groups =
                    ListedMount.covering(dir).map(ListedMount::peerGroups).orElse(List.of());
            return ListedMount.of("1").stream()
                    .anyMatch(ofHost -> !Collections.disjoint(ofHost.peerGroups(), groups));
        } catch (IOException _) {
            return false;
        }
    }

    private static long namespace(String kind) throws IOException {
        return (Long) Files.getAttribute(Path.of("/proc/self/ns", kind), "unix:ino");
    }
}
