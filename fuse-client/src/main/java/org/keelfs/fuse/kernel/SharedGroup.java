package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * Gives a directory tree to a group, as kubelet does for the fsGroup of a pod: the group may read
 * and write every file, and new files inherit it. Other pods may rename files meanwhile, so each
 * step uses a descriptor, and never follows a symbolic link. Stateless.
 */
public final class SharedGroup {
    private static final int FILE_BITS = 0660;
    private static final int DIRECTORY_BITS = 02770;

    private record Directory(BindSource file, Iterator<byte[]> names) {}

    private SharedGroup() {}

    /**
     * Changes the tree, unless its top has the group already. The top is changed last, so that an
     * interrupted call can be repeated. Immutable and append-only files stay as they are.
     */
    public static void apply(BindSource top, int group) {
        Deque<Directory> open = new ArrayDeque<>();
        try {
            if (attribute(top, "gid") == group
                    && (attribute(top, "mode") & DIRECTORY_BITS) == DIRECTORY_BITS) {
                return;
            }
            enter(top.below(new byte[] {'.'}), open);
            while (!open.isEmpty()) {
                step(open, group);
            }
        } catch (IOException | DirectoryIteratorException e) {
            throw new FsException(Errno.EIO, "cannot apply the fsGroup: " + e.getMessage(), e);
        } finally {
            open.forEach(each -> each.file.close());
        }
    }

    private static void step(Deque<Directory> open, int group) throws IOException {
        Directory deepest = open.getFirst();
        try {
            if (!deepest.names.hasNext()) {
                try (BindSource done = open.pop().file) {
                    change(done, group, DIRECTORY_BITS);
                }
                return;
            }
            try (BindSource file = deepest.file.below(deepest.names.next())) {
                if (Files.readAttributes(file.path(), BasicFileAttributes.class).isDirectory()) {
                    enter(file.below(new byte[] {'.'}), open);
                } else {
                    change(file, group, FILE_BITS);
                }
            }
        } catch (NoSuchFileException _) {
            // Another pod has removed it.
        } catch (FsException e) {
            if (!List.of(Errno.ENOENT, Errno.ESTALE, Errno.ELOOP, Errno.EXDEV, Errno.EPERM)
                    .contains(e.errno())) {
                throw e;
            }
        }
    }

    private static void enter(BindSource directory, Deque<Directory> open) throws IOException {
        List<byte[]> names = new ArrayList<>();
        try (var entries = Files.newDirectoryStream(directory.path())) {
            entries.forEach(entry -> names.add(bytesOf(entry.getFileName())));
        } finally {
            open.push(new Directory(directory, names.iterator()));
        }
    }

    /** Only its URI has the bytes of a name that is not UTF-8. */
    private static byte[] bytesOf(Path name) {
        String escaped =
                Path.of("/dev/null")
                        .resolve(name)
                        .toUri()
                        .getRawPath()
                        .substring("/dev/null/".length());
        return URLDecoder.decode(escaped.replace("+", "%2B"), StandardCharsets.ISO_8859_1)
                .getBytes(StandardCharsets.ISO_8859_1);
    }

    /** The mode is read after chown(2), so that the setuid bit which it clears stays cleared. */
    private static void change(BindSource file, int group, int bits) throws IOException {
        String path = file.path().toString();
        if (attribute(file, "gid") != group) {
            long _ =
                    BindSource.checked(
                            Libc.CALLS.chown(path, -1, group), "cannot apply the fsGroup");
        }
        int mode = attribute(file, "mode") & 07777;
        int wanted = mode | bits | ((mode & 0100) >> 3);
        if (mode != wanted) {
            long _ = BindSource.checked(Libc.CALLS.chmod(path, wanted), "cannot apply the fsGroup");
        }
    }

    private static int attribute(BindSource file, String name) throws IOException {
        return (Integer) Files.getAttribute(file.path(), "unix:" + name);
    }
}
