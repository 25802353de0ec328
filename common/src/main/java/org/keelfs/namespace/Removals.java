package org.keelfs.namespace;

import java.util.List;
import org.keelfs.model.InodeId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.RemovalRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.XattrRow;

/**
 * Removes chunk maps and extended attributes of any size, while keeping the work of each command
 * bounded. A command deletes a few rows itself. If there are more, it writes a single row that
 * marks them as absent, and later steps delete them.
 */
public final class Removals {
    /**
     * Rows of a chunk map, or extended attributes, that a command removes itself. Nearly all files
     * have fewer. A thousand commands in one record then still take only milliseconds.
     */
    static final int AT_ONCE = 2;

    private Removals() {}

    /** Removes all chunks from this index on. */
    static void removeChunks(NamespaceTables tables, InodeId inode, long firstIndex) {
        List<ChunkMapEntry> positions = tables.chunkMapFrom(inode, firstIndex, AT_ONCE + 1);
        if (positions.size() > AT_ONCE) {
            cut(tables, inode, firstIndex);
        } else {
            positions.forEach(position -> Chunks.dropMapEntry(tables, inode, position));
        }
    }

    /** Removes everything that belongs to a removed inode. */
    static void removeAll(NamespaceTables tables, InodeRow gone) {
        if (gone.xattrBytes() > 0 && removeXattrs(tables, gone.id(), AT_ONCE + 1) > AT_ONCE) {
            cut(tables, gone.id(), 0);
        } else if (gone.attributes().isRegular()) {
            removeChunks(tables, gone.id(), 0);
        }
    }

    /**
     * Removes up to about {@code limit} extended attributes and chunks of an inode that is about to
     * be deleted. Returns the number of rows that were read, or 0 if none is left.
     */
    public static int empty(Tables tables, InodeRow going, int limit) {
        InodeId inode = going.id();
        int xattrs = going.xattrBytes() == 0 ? 0 : removeXattrs(tables, inode, limit);
        if (xattrs > 0 || !going.attributes().isRegular()) {
            return xattrs;
        }
        if (tables.removal(inode) == null) {
            removeChunks(tables, inode, 0);
        }
        RemovalRow row = tables.removal(inode);
        if (row == null) {
            return 0;
        }
        int looked = remove(tables, row, limit);
        if (looked < limit) {
            tables.deleteRemoval(inode);
        }
        return Math.max(1, looked);
    }

    private static int removeXattrs(NamespaceTables tables, InodeId inode, int limit) {
        List<XattrRow> xattrs = tables.xattrs(inode, limit);
        xattrs.forEach(xattr -> tables.deleteXattr(inode, xattr.name()));
        return xattrs.size();
    }

    private static void cut(NamespaceTables tables, InodeId inode, long firstIndex) {
        RemovalRow before = tables.removal(inode);
        RemovalRow row = before == null ? new RemovalRow(inode, firstIndex, List.of()) : before;
        tables.putRemoval(row.with(new RemovalRow.Cut(firstIndex, tables.draw(Counter.REMOVAL))));
    }

    /**
     * Continues the pending removals of inodes with numbers above this one.
     *
     * @param rowsMax maximum number of rows that this step reads, at least 1
     * @return the last inode whose removal is complete; the next step continues after it
     */
    public static InodeId step(Tables tables, InodeId after, int rowsMax) {
        InodeId ended = after;
        for (int left = rowsMax; left > 0; left--) {
            List<RemovalRow> rows = tables.removalsAfter(ended, 1);
            if (rows.isEmpty()) {
                return ended;
            }
            RemovalRow row = rows.getFirst();
            int looked = remove(tables, row, left);
            if (looked < left) {
                tables.deleteRemoval(row.inode());
                ended = row.inode();
            }
            left -= looked;
        }
        return ended;
    }

    /**
     * Processes up to {@code limit} rows, and returns how many it read. A smaller number means that
     * nothing is left.
     */
    private static int remove(Tables tables, RemovalRow row, int limit) {
        InodeId inode = row.inode();
        int xattrs = tables.inode(inode) == null ? removeXattrs(tables, inode, limit) : 0;
        List<ChunkMapEntry> positions = tables.chunkMapFrom(inode, row.next(), limit - xattrs);
        for (ChunkMapEntry position : positions) {
            if (row.covers(position)) {
                Chunks.dropMapEntry(tables, inode, position);
            }
        }
        if (!positions.isEmpty()) {
            tables.putRemoval(row.withNext(positions.getLast().index() + 1));
        }
        return xattrs + positions.size();
    }
}
