package org.keelfs.client.transfer;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.SortedMap;
import java.util.function.LongPredicate;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.pack.ChunkMapComparison;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.Name;

/**
 * Compares the contents and attributes of two files of a volume, each of which may be live or in a
 * snapshot. Thread-safe.
 */
public record FileComparison(Volume tree, ChunkMapComparison chunks) {
    private static final int BLOCK_BYTES = 256 << 10;

    /**
     * Returns whether both are the same inode and it has not changed. This is never true for a
     * shared block device, because writes to it update no timestamp.
     */
    static boolean isUntouched(Attributes one, Attributes other) {
        return one.inode().live().equals(other.inode().live())
                && one.ctimeNs() == other.ctimeNs()
                && one.version() == other.version()
                && !one.isSharedDevice();
    }

    /**
     * Whether type and contents are known to be equal. Regular files with different mtimes count as
     * different.
     *
     * @param bytesMax larger files are not read
     */
    public boolean hasSameContents(Attributes one, Attributes other, long bytesMax) {
        if (isUntouched(one, other) && shareAllChunks(one, other)) {
            return true;
        }
        if (one.type() != other.type()
                || one.size() != other.size()
                || one.rdev() != other.rdev()) {
            return false;
        }
        return switch (one.type()) {
            case REGULAR ->
                    one.mtimeNs() == other.mtimeNs()
                            && (one.size() <= bytesMax
                                    ? hasSameBytes(one, other)
                                    : shareAllChunks(one, other));
            case SYMLINK ->
                    Arrays.equals(
                            tree.files().readLink(tree.call(), one.inode()),
                            tree.files().readLink(tree.call(), other.inode()));
            default -> true;
        };
    }

    /**
     * Returns whether two files share all their chunks. An unchanged inode does not prove this,
     * because data is written before the inode is updated, and the writing mount may die in
     * between.
     */
    boolean shareAllChunks(Attributes one, Attributes other) {
        try {
            return !one.isRegular()
                    || one.size() == 0
                    || chunks.areAllShared(tree.call(), one.inode(), other.inode());
        } catch (FsException e) {
            // A caller who may not read the file learns only what the inode shows.
            if (e.errno() == Errno.EACCES) {
                return isUntouched(one, other);
            }
            throw e;
        }
    }

    private boolean hasSameBytes(Attributes one, Attributes other) {
        return reading(
                one,
                first ->
                        reading(
                                other,
                                second -> {
                                    ByteBuffer left =
                                            ByteBuffer.allocate(
                                                    (int) Math.min(BLOCK_BYTES, one.size()));
                                    ByteBuffer right = ByteBuffer.allocate(left.capacity());
                                    for (long offset = 0;
                                            offset < one.size();
                                            offset += left.capacity()) {
                                        if (!read(one, first, offset, left)
                                                .equals(read(other, second, offset, right))) {
                                            return false;
                                        }
                                    }
                                    return true;
                                }));
    }

    private boolean reading(Attributes file, LongPredicate withHandle) {
        long handle = tree.files().open(tree.call(), file.inode(), OpenFlags.READ_ONLY).handle();
        try {
            return withHandle.test(handle);
        } finally {
            tree.files().release(tree.call(), file.inode(), handle, 0, false);
        }
    }

    private ByteBuffer read(Attributes file, long handle, long offset, ByteBuffer into) {
        int count =
                tree.files().read(tree.call(), file.inode(), handle, offset, into.clear(), false);
        return into.position(0).limit(count);
    }

    /** Whether mode, owner and group are equal. */
    static boolean hasSamePermissions(Attributes one, Attributes other) {
        return one.mode() == other.mode() && one.uid() == other.uid() && one.gid() == other.gid();
    }

    /** Returns whether the mode, owner, group, mtime, flags and xattrs are equal. */
    public boolean hasSameAttributes(Attributes one, Attributes other) {
        if (isUntouched(one, other)) {
            return true;
        }
        return hasSamePermissions(one, other)
                && FileFlags.of(one) == FileFlags.of(other)
                && one.mtimeNs() == other.mtimeNs()
                && hasSameXattrs(one, other);
    }

    boolean hasSameXattrs(Attributes one, Attributes other) {
        SortedMap<Name, byte[]> first = tree.xattrs(one.inode());
        SortedMap<Name, byte[]> second = tree.xattrs(other.inode());
        return first.size() == second.size()
                && first.entrySet().stream()
                        .allMatch(
                                each -> Arrays.equals(each.getValue(), second.get(each.getKey())));
    }
}
