package org.keelfs.client.changes;

import java.util.List;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * How an inode differs between two snapshots. A path is a list of decrypted names, which is empty
 * for the root.
 *
 * @param inode its number in the live volume
 * @param before all its paths in the older snapshot; empty if it was added
 * @param after all its paths in the newer snapshot; empty if it was removed
 * @param attributes whether mode, owner, mtime, flags or xattrs differ. Also set if it was added or
 *     removed
 * @param contents whether the size or the chunks of a regular file differ. Also set if it was added
 *     or removed
 * @param moved whether its own directory entries differ. Renaming an ancestor directory does not
 *     set this
 */
public record InodeChange(
        InodeId inode,
        FileType type,
        List<List<Name>> before,
        List<List<Name>> after,
        boolean attributes,
        boolean contents,
        boolean moved) {}
