package org.keelfs.client.transfer;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.TreeWalk;
import org.keelfs.client.volume.Volume;
import org.keelfs.client.volume.VolumeFile;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.Name;
import org.keelfs.model.SectorRun;
import org.keelfs.namespace.Xattrs;

/**
 * Compares a directory tree with its copy in another volume, byte for byte and with all attributes
 * that an export keeps. Used by one thread.
 *
 * @param excluded paths that the copy need not have
 */
public record CopyCheck(Volume source, Volume copy, List<EntryPath> excluded) {
    private static final int BLOCK_BYTES = 1 << 20;

    /**
     * Describes the first difference, or returns null. Throws if a file cannot be read.
     *
     * @param onStep runs before each entry and block, and may throw to end the comparison
     */
    public @Nullable String findDifference(Runnable onStep) {
        TreeWalk originals = walk(source);
        while (originals.next() instanceof TreeWalk.Visit(EntryPath path, Attributes file)) {
            onStep.run();
            try {
                if (counts(path, file)
                        && differenceOf(file, copy.find(path), onStep) instanceof String what) {
                    return path + " " + what;
                }
            } catch (FsException e) {
                throw TransferReport.at(path, e);
            }
        }
        TreeWalk copies = walk(copy);
        while (copies.next() instanceof TreeWalk.Visit(EntryPath path, Attributes file)) {
            onStep.run();
            if (counts(path, file) && source.find(path) == null) {
                return path + " is only in the copy";
            }
        }
        return null;
    }

    private static TreeWalk walk(Volume tree) {
        return tree.walk(
                tree.attributes(tree.top()),
                (path, failure) -> {
                    throw TransferReport.at(path, failure);
                });
    }

    private boolean counts(EntryPath path, Attributes file) {
        return file.type() != FileType.SOCKET
                && path.steps().stream().noneMatch(excluded::contains);
    }

    private @Nullable String differenceOf(
            Attributes one, @Nullable Attributes other, Runnable onStep) {
        if (other == null || one.type() != other.type()) {
            return "is missing in the copy";
        }
        boolean hasSameLinks = one.linkCount() == other.linkCount() || !excluded.isEmpty();
        if (!hasSameLinks || !hasSameAttributes(one, other)) {
            return "has other attributes in the copy";
        }
        boolean hasSameContents =
                switch (one.type()) {
                    case REGULAR -> one.size() == other.size() && hasSameBytes(one, other, onStep);
                    case SYMLINK ->
                            Arrays.equals(
                                    source.files().readLink(source.call(), one.inode()),
                                    copy.files().readLink(copy.call(), other.inode()));
                    default -> true;
                };
        return hasSameContents ? null : "has other contents in the copy";
    }

    /**
     * Whether an import of this source has completed a regular file. It sets the attributes last,
     * and a size never covers data that is not stored.
     */
    boolean isComplete(EntryPath path, Attributes file) {
        return file.isRegular()
                && copy.find(path) instanceof Attributes other
                && other.isRegular()
                && other.size() == file.size()
                && hasSameAttributes(file, other);
    }

    private boolean hasSameAttributes(Attributes one, Attributes other) {
        return FileComparison.hasSamePermissions(one, other)
                && one.mtimeNs() == other.mtimeNs()
                && one.rdev() == other.rdev()
                && FileFlags.of(one) == FileFlags.of(other)
                && xattrs(source, one).equals(xattrs(copy, other));
    }

    private static Map<Name, ByteBuffer> xattrs(Volume tree, Attributes file) {
        return tree.xattrs(file.inode()).entrySet().stream()
                .filter(each -> !each.getKey().equals(Xattrs.PACK_RULES))
                .collect(
                        Collectors.toMap(
                                Map.Entry::getKey, each -> ByteBuffer.wrap(each.getValue())));
    }

    private boolean hasSameBytes(Attributes one, Attributes other, Runnable onStep) {
        ByteBuffer left = ByteBuffer.allocate((int) Math.min(BLOCK_BYTES, one.size()));
        ByteBuffer right = ByteBuffer.allocate(left.capacity());
        try (VolumeFile first = open(source, one);
                VolumeFile second = open(copy, other)) {
            long size = one.size();
            long offset = 0;
            while (offset < size) {
                onStep.run();
                if (!read(first, offset, left).equals(read(second, offset, right))) {
                    return false;
                }
                offset += left.capacity();
                if (offset < size && one.allocatedSectors() * SectorRun.SECTOR_BYTES < size) {
                    offset =
                            Math.min(
                                    first.seek(offset, OpenFlags.SEEK_DATA, size),
                                    second.seek(offset, OpenFlags.SEEK_DATA, size));
                }
            }
            return true;
        }
    }

    private static VolumeFile open(Volume tree, Attributes file) {
        long handle = tree.files().open(tree.call(), file.inode(), OpenFlags.READ_ONLY).handle();
        return new VolumeFile(tree.files(), tree.call(), file.inode(), handle);
    }

    private static ByteBuffer read(VolumeFile file, long offset, ByteBuffer into) {
        int count =
                file.files()
                        .read(
                                file.call(),
                                file.inode(),
                                file.handle(),
                                offset,
                                into.clear(),
                                false);
        return into.position(0).limit(count);
    }
}
