package org.keelfs.client.transfer;

import java.util.List;
import java.util.stream.Collectors;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.namespace.InodeEdit;

/**
 * The inode flags of chattr(1) in transfers. They must be set last, because an immutable or
 * append-only inode cannot be linked, renamed or given attributes. Stateless.
 */
final class FileFlags {
    /** The flags that keep even root from changing an inode. */
    private static final int PROTECTING = InodeEdit.IMMUTABLE | InodeEdit.APPEND_ONLY;

    /** A bit of FS_IOC_GETFLAGS with its names in archives of star and bsdtar, the usual first. */
    private record Flag(int bit, List<String> names) {}

    private static final List<Flag> ALL =
            List.of(
                    new Flag(InodeEdit.IMMUTABLE, List.of("schg", "schange", "simmutable")),
                    new Flag(InodeEdit.APPEND_ONLY, List.of("sappnd", "sappend")),
                    new Flag(0x08, List.of("sync")),
                    new Flag(0x40, List.of("nodump")),
                    new Flag(0x80, List.of("noatime")));

    /** All flags that a volume stores. */
    static final int KNOWN = ALL.stream().mapToInt(Flag::bit).sum();

    private FileFlags() {}

    static int of(Attributes file) {
        return file.flags() & KNOWN;
    }

    static String format(int flags) {
        return ALL.stream()
                .filter(flag -> (flags & flag.bit) != 0)
                .map(flag -> flag.names.getFirst())
                .collect(Collectors.joining(","));
    }

    /** Ignores the flags of other file systems. */
    static int parse(String text) {
        List<String> words = List.of(text.split("[, ]", -1));
        return ALL.stream()
                .filter(flag -> flag.names.stream().anyMatch(words::contains))
                .mapToInt(Flag::bit)
                .sum();
    }

    /** Clears all flags, so that the inode can be changed. */
    static void clear(Volume tree, Attributes file) {
        if (of(file) != 0) {
            tree.files().setInodeFlags(tree.call(), file.inode(), 0);
        }
    }

    /** Sets the flags. Throws rather than make an immutable or append-only inode writable. */
    static void set(Volume tree, Attributes file, int flags) {
        FsException.require(
                (file.flags() & PROTECTING & ~flags) == 0,
                Errno.EPERM,
                "it is immutable or append-only, and is left as it is");
        try {
            if (of(file) != flags) {
                tree.files().setInodeFlags(tree.call(), file.inode(), flags);
            }
        } catch (FsException e) {
            throw TransferReport.at("inode flags", e);
        }
    }
}
