package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * The working directory of a process, as the kernel has cached it. Reading that sends no request to
 * any file system.
 *
 * @param top the source of the bind mount through which the process sees it, or else empty
 * @param below the rest of the path, which getcwd(3) shows. Not empty
 */
record WorkingDirectory(InodeId inode, List<Name> top, List<Name> below) {
    // From linux/fcntl.h and linux/stat.h.
    private static final int AT_FDCWD = -100;
    private static final int AT_STATX_DONT_SYNC = 0x4000;
    private static final int STATX_INO_MNT_ID = 0x1100;
    private static final int STATX_BYTES = 256;
    private static final int STX_INO_AT = 32;
    private static final int STX_DEV_AT = 136;
    private static final int STX_MNT_ID_AT = 144;

    /**
     * Returns nothing if the directory is in another file system, is the top of its mount, has lost
     * its name, or cannot be inspected. That includes kernels before Linux 5.8.
     *
     * @param device "major:minor" of this file system
     * @param mounts the mounts that were read before, by their IDs. More are added
     */
    static Optional<WorkingDirectory> of(
            String process, String device, NativeBuffer buffer, Map<String, ListedMount> mounts) {
        String link = "/proc/" + process + "/cwd";
        long address = buffer.address(0, STATX_BYTES);
        ByteBuffer found = buffer.bytes();
        if (Libc.CALLS.statx(AT_FDCWD, link, AT_STATX_DONT_SYNC, STATX_INO_MNT_ID, address) != 0
                || (found.getInt(0) & STATX_INO_MNT_ID) != STATX_INO_MNT_ID
                || !device.equals(found.getInt(STX_DEV_AT) + ":" + found.getInt(STX_DEV_AT + 4))) {
            return Optional.empty();
        }
        var inode = new InodeId(found.getLong(STX_INO_AT));
        try {
            String path = Files.readSymbolicLink(Path.of(link)).toString();
            String id = Long.toString(found.getLong(STX_MNT_ID_AT));
            if (!mounts.containsKey(id)) {
                mountsOf(process).forEach(mount -> mounts.put(mount.id(), mount));
            }
            return Optional.ofNullable(mounts.get(id)).flatMap(mount -> on(mount, inode, path));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /** The paths in the list of a process that has changed its root do not fit its link. */
    private static List<ListedMount> mountsOf(String process) throws IOException {
        boolean hasRoot =
                Files.readSymbolicLink(Path.of("/proc", process, "root")).getNameCount() == 0;
        return ListedMount.of(hasRoot ? process : "self");
    }

    /** All names of the path. */
    List<Name> path() {
        return Stream.concat(top.stream(), below.stream()).toList();
    }

    private static Optional<WorkingDirectory> on(ListedMount mount, InodeId inode, String path) {
        String point = mount.point().replaceFirst("/?$", "/");
        boolean isReadable = (mount.root() + path).indexOf('\uFFFD') < 0;
        if (!isReadable || !path.startsWith(point) || path.endsWith(" (deleted)")) {
            return Optional.empty();
        }
        List<Name> below = names(path.substring(point.length()));
        return below.isEmpty()
                ? Optional.empty()
                : Optional.of(new WorkingDirectory(inode, names(mount.root()), below));
    }

    private static List<Name> names(String path) {
        return Stream.of(path.split("/", -1))
                .filter(name -> !name.isEmpty())
                .map(Name::of)
                .toList();
    }
}
