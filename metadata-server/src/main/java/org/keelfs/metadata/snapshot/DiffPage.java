package org.keelfs.metadata.snapshot;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.XattrRow;
import org.keelfs.wire.proto.ChangeProto.ChangedInode;
import org.keelfs.wire.proto.ChangeProto.DiffReply;
import org.keelfs.wire.proto.ChangeProto.DiffRequest;
import org.keelfs.wire.proto.ChangeProto.StoredPath;

/**
 * Computes one page of the differences between two snapshots, from one consistent state of the
 * tables. Only inodes that have saved rows in the layers between the snapshots are compared, so the
 * cost depends on the amount of change rather than on the size of the volume.
 */
public final class DiffPage {
    /** The most inodes that one page compares. */
    private static final int INODES_MAX = 1024;

    /** A page ends when its paths and the compared xattrs reach this size. */
    private static final int PAGE_BYTES = 512 << 10;

    /** Limit on all paths of one inode together, so that the page still fits into a frame. */
    private static final int PATHS_BYTES_MAX = 3 << 20;

    /** As in changes.proto. ext4 allows 65,000 links. */
    private static final int LINKS_MAX = 65_536;

    /** Upper bound on the tag and length bytes of a path in a message. */
    private static final int PATH_HEADER_BYTES = 4;

    private final Tables tables;
    private final DiffRequest request;
    private final StoredPaths paths;
    private final DiffReply.Builder reply = DiffReply.newBuilder();
    private int inodes;
    private long bytes;

    private DiffPage(Tables tables, VolumeRow volume, DiffRequest request) {
        this.tables = tables;
        this.request = request;
        this.paths = new StoredPaths(tables, volume.root());
    }

    /** Reads the page. ESTALE if one of the snapshots is deleted. */
    public static DiffReply read(Tables tables, VolumeRow volume, DiffRequest request) {
        int from = request.getFrom();
        int to = request.getTo();
        var after = new InodeId(request.getAfter());
        FsException.require(
                from > 0 && (to == 0 || from < to),
                Errno.EINVAL,
                "the first snapshot must be the older one");
        FsException.require(
                after.value() >= 0 && after.value() <= InodeId.LIVE_MAX,
                Errno.EINVAL,
                "the page does not exist");
        List<Integer> living =
                tables.snapshots().of(volume.id()).stream()
                        .filter(SnapshotRow::isVisible)
                        .map(SnapshotRow::number)
                        .toList();
        FsException.require(
                living.contains(from) && (to == 0 || living.contains(to)),
                Errno.ESTALE,
                "the snapshot was deleted");
        var page = new DiffPage(tables, volume, request);
        InodeId last =
                tables.snapshots().forEachSavedInode(volume.id(), from, to, after, page::add);
        return page.reply.setNext(last == null ? 0 : last.value()).build();
    }

    private boolean add(InodeId inode, boolean chunksDiffer) {
        InodeRow older = named(inode.inSnapshot(request.getFrom()));
        InodeRow newer = named(inode.inSnapshot(request.getTo()));
        InodeRow any = older != null ? older : newer;
        if (any != null) {
            long bytesMax = bytes + PATHS_BYTES_MAX;
            var change =
                    ChangedInode.newBuilder()
                            .setInode(inode.value())
                            .setType(any.attributes().type().modeBits())
                            .addAllBefore(pathsOf(older, bytesMax))
                            .addAllAfter(pathsOf(newer, bytesMax));
            if (older == null || newer == null) {
                change.setAttributes(true).setContents(true);
            } else {
                change.setAttributes(
                                attributesDiffer(older.attributes(), newer.attributes())
                                        || xattrsDiffer(older, newer))
                        .setContents(
                                older.attributes().isRegular()
                                        && (chunksDiffer
                                                || older.attributes().size()
                                                        != newer.attributes().size()))
                        .setMoved(
                                !names(change.getBeforeList())
                                        .equals(names(change.getAfterList())));
            }
            if (change.getAttributes() || change.getContents() || change.getMoved()) {
                reply.addChanges(change);
            }
        }
        return ++inodes < INODES_MAX && bytes < PAGE_BYTES;
    }

    /** Returns the inode's row, or null if it is absent. A file without links counts as absent. */
    private @Nullable InodeRow named(InodeId inode) {
        return tables.inode(inode) instanceof InodeRow row && row.attributes().linkCount() > 0
                ? row
                : null;
    }

    private List<StoredPath> pathsOf(@Nullable InodeRow row, long bytesMax) {
        var all = new ArrayList<StoredPath>();
        if (row != null) {
            paths.of(row.id(), LINKS_MAX + 1)
                    .forEach(
                            path -> {
                                bytes += path.getSerializedSize() + PATH_HEADER_BYTES;
                                if (bytes > bytesMax || all.size() == LINKS_MAX) {
                                    throw new FsException(
                                            Errno.EMLINK,
                                            "the file "
                                                    + row.id().live()
                                                    + " has too many names for a diff");
                                }
                                all.add(path);
                            });
        }
        return all;
    }

    private static Set<StoredPath.Step> names(List<StoredPath> all) {
        return all.stream()
                .filter(path -> path.getStepsCount() > 0)
                .map(path -> path.getStepsList().getLast())
                .collect(Collectors.toSet());
    }

    private static boolean attributesDiffer(Attributes one, Attributes other) {
        return one.mode() != other.mode()
                || one.uid() != other.uid()
                || one.gid() != other.gid()
                || one.mtimeNs() != other.mtimeNs()
                || one.flags() != other.flags();
    }

    private boolean xattrsDiffer(InodeRow older, InodeRow newer) {
        if (older.xattrBytes() != newer.xattrBytes() || older.xattrBytes() == 0) {
            return older.xattrBytes() != newer.xattrBytes();
        }
        bytes += older.xattrBytes();
        return !xattrs(older).equals(xattrs(newer));
    }

    private Map<Name, ByteString> xattrs(InodeRow row) {
        return tables.xattrs(row.id()).stream()
                .collect(
                        Collectors.toMap(
                                XattrRow::name, xattr -> ByteString.copyFrom(xattr.value())));
    }
}
