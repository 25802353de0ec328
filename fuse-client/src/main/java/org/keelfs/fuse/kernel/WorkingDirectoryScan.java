package org.keelfs.fuse.kernel;

import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * One look into /proc for the working directories in a mount. It sends no request to any file
 * system. Paths have one character for each byte. Confined to one thread.
 */
final class WorkingDirectoryScan {
    // From linux/stat.h.
    private static final int STATX_INO_MNT_ID = 0x1100;
    private static final int STX_INO_AT = 32;
    private static final int STX_DEV_AT = 136;
    private static final int STX_MNT_ID_AT = 144;

    private record DirectoryInMount(InodeId inode, String mount) {}

    private final String device;
    private final NativeBuffer buffer = new NativeBuffer(NativeBuffer.PAGE);

    /** By the path of a root and the ID of a mount: the list depends on the thread's root. */
    private final Map<List<String>, Optional<ListedMount>> mounts = new HashMap<>();

    /**
     * @param device "major:minor" of this file system
     */
    WorkingDirectoryScan(String device) {
        this.device = device;
    }

    /** Returns each directory with one thread that uses it. */
    Map<WorkingDirectory, String> all() {
        var inUse = new HashMap<WorkingDirectory, String>();
        for (String process : numbersIn("/proc")) {
            var seen = new HashSet<DirectoryInMount>();
            for (String thread : numbersIn("/proc/" + process + "/task")) {
                stat(thread, "cwd")
                        .filter(seen::add)
                        .flatMap(found -> withPath(thread, found))
                        .ifPresent(directory -> inUse.put(directory, thread));
            }
        }
        return inUse;
    }

    /**
     * Returns nothing if the directory is in another file system, is the top of its mount, or
     * cannot be inspected. That includes kernels before Linux 5.8.
     */
    Optional<WorkingDirectory> of(String thread) {
        return stat(thread, "cwd").flatMap(found -> withPath(thread, found));
    }

    private static List<String> numbersIn(String directory) {
        return Stream.ofNullable(new File(directory).list())
                .flatMap(Stream::of)
                .filter(name -> Character.isDigit(name.charAt(0)))
                .toList();
    }

    private Optional<WorkingDirectory> withPath(String thread, DirectoryInMount cwd) {
        String root = link(thread, "root");
        String path = link(thread, "cwd");
        ListedMount mount =
                mounts.computeIfAbsent(List.of(root, cwd.mount), _ -> listed(thread, cwd.mount))
                        .orElse(null);
        if (mount != null) {
            List<Name> top = names(mount.rootBytes());
            return below(root + mount.pointBytes(), path)
                    .map(rest -> new WorkingDirectory(cwd.inode, InodeId.ROOT, top, rest));
        }
        // A thread does not list the mount within which it has changed its root.
        Optional<DirectoryInMount> from =
                stat(thread, "root").filter(found -> found.mount.equals(cwd.mount));
        return below(root, path)
                .flatMap(
                        rest ->
                                from.map(
                                        at ->
                                                new WorkingDirectory(
                                                        cwd.inode, at.inode, List.of(), rest)));
    }

    private static Optional<ListedMount> listed(String thread, String id) {
        try {
            return ListedMount.of(thread).stream().filter(each -> each.id().equals(id)).findAny();
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private Optional<DirectoryInMount> stat(String thread, String link) {
        String path = "/proc/" + thread + "/" + link;
        long address = buffer.address(0, Libc.STATX_BYTES);
        ByteBuffer found = buffer.bytes();
        if (Libc.CALLS.statx(
                                Libc.AT_FDCWD,
                                path,
                                Libc.AT_STATX_DONT_SYNC,
                                STATX_INO_MNT_ID,
                                address)
                        != 0
                || (found.getInt(0) & STATX_INO_MNT_ID) != STATX_INO_MNT_ID
                || !device.equals(found.getInt(STX_DEV_AT) + ":" + found.getInt(STX_DEV_AT + 4))) {
            return Optional.empty();
        }
        return Optional.of(
                new DirectoryInMount(
                        new InodeId(found.getLong(STX_INO_AT)),
                        Long.toString(found.getLong(STX_MNT_ID_AT))));
    }

    /** Empty after an error. */
    private String link(String thread, String link) {
        int room = buffer.capacity();
        long length =
                Libc.CALLS.readlink("/proc/" + thread + "/" + link, buffer.address(0, room), room);
        return StandardCharsets.ISO_8859_1
                .decode(buffer.bytes().slice(0, (int) Math.max(0, length)))
                .toString();
    }

    /** The names of a path that follow those of an ancestor. */
    private static Optional<List<Name>> below(String ancestor, String path) {
        List<Name> first = names(ancestor);
        List<Name> all = names(path);
        return all.size() > first.size() && all.subList(0, first.size()).equals(first)
                ? Optional.of(all.subList(first.size(), all.size()))
                : Optional.empty();
    }

    private static List<Name> names(String path) {
        return Stream.of(path.split("/", -1))
                .filter(name -> !name.isEmpty())
                .map(name -> Name.of(name.getBytes(StandardCharsets.ISO_8859_1)))
                .toList();
    }
}
