package org.keelfs.metadata.snapshot;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.LinkRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.ChangeProto.StoredPath;

/**
 * Reconstructs the paths of a volume's inodes, live or in a snapshot, by following their links up
 * to the root. An instance serves one request, and caches the paths of directories.
 */
final class StoredPaths {
    /** As in changes.proto. Twice as deep as a path of PATH_MAX bytes. */
    private static final int DEPTH_MAX = 4096;

    private final Tables tables;
    private final InodeId root;
    private final Map<InodeId, StoredPath> directories = new HashMap<>();

    StoredPaths(Tables tables, InodeId root) {
        this.tables = tables;
        this.root = root;
    }

    /** Clears the cache. Must be called after a directory has moved. */
    void forget() {
        directories.clear();
    }

    /**
     * Returns the path of a directory entry, which need not exist. Throws if the directory has no
     * path.
     */
    StoredPath of(InodeId directory, Name name) {
        return ofDirectory(directory).toBuilder().addSteps(step(directory, name)).build();
    }

    /** Returns up to {@code limit} paths of an inode. An orphan has none. */
    Stream<StoredPath> of(InodeId inode, int limit) {
        if (inode.live().equals(root)) {
            return Stream.of(StoredPath.getDefaultInstance());
        }
        return tables.links(inode, limit).stream()
                .filter(link -> link.position() != 0)
                .map(link -> of(link.directory(), nameAt(link)));
    }

    private StoredPath ofDirectory(InodeId directory) {
        var below = new ArrayList<StoredPath.Step>();
        InodeId at = directory;
        while (!at.live().equals(root)
                && !directories.containsKey(at)
                && below.size() < DEPTH_MAX) {
            List<LinkRow> links = tables.links(at, 1);
            FsException.require(
                    !links.isEmpty(), Errno.EIO, "a directory has no name: run keelfs fsck");
            at = links.getFirst().directory();
            below.add(step(at, nameAt(links.getFirst())));
        }
        StoredPath path = directories.getOrDefault(at, StoredPath.getDefaultInstance());
        if (!below.isEmpty()) {
            path = path.toBuilder().addAllSteps(below.reversed()).build();
        }
        if (path.getStepsCount() >= DEPTH_MAX) {
            throw new FsException(
                    Errno.ENAMETOOLONG, "the directory " + directory.live() + " is too deep");
        }
        directories.put(directory, path);
        return path;
    }

    private Name nameAt(LinkRow link) {
        EntryRow entry = tables.entryAt(link.directory(), link.position());
        if (entry == null) {
            throw new FsException(Errno.EIO, "a link has no entry: run keelfs fsck");
        }
        return entry.name();
    }

    private static StoredPath.Step step(InodeId directory, Name name) {
        return StoredPath.Step.newBuilder()
                .setDirectory(directory.live().value())
                .setName(ByteString.copyFrom(name.bytes()))
                .build();
    }
}
