package org.keelfs.client.changes;

import java.util.List;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * How an inode differs between two snapshots. A path is a list of plain names; that of the root is
 * empty.
 *
 * @param inode its live number
 * @param before all its paths in the older snapshot; none if it was added
 * @param after all its paths in the newer one; none if it was removed
 * @param attributes mode, owner, mtime, flags or xattrs differ. Also set if it was added or removed
 * @param contents the size or the chunks of a regular file differ. Also set if it was added or
 *     removed
 * @param moved its own names differ. The rename of a directory above it does not count
 */
public record InodeChange(
        InodeId inode,
        FileType type,
        List<List<Name>> before,
        List<List<Name>> after,
        boolean attributes,
        boolean contents,
        boolean moved) {}
