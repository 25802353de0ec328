package org.keelfs.metadata.namespace;

import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.Modes;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;

/** The first inode of a volume. */
public final class RootDirectory {
    private RootDirectory() {}

    /**
     * Makes the root directory with the next inode number, which is 1 in the first volume of a
     * cluster.
     */
    public static InodeRow create(
            Tables tables, int volume, int uid, int gid, int mode, long timeNs) {
        InodeId id = new InodeId(tables.draw(Counter.INODE));
        InodeRow row =
                new InodeRow(
                        new Attributes(
                                id,
                                FileType.DIRECTORY,
                                mode & Modes.ALL,
                                uid,
                                gid,
                                2,
                                0,
                                CreateCommand.DIRECTORY_BYTES,
                                0,
                                timeNs,
                                timeNs,
                                timeNs,
                                timeNs,
                                0,
                                1),
                        volume,
                        id,
                        EntryRow.FIRST_POSITION,
                        0,
                        0,
                        0,
                        InodeRow.NO_TARGET,
                        false);
        tables.putInode(row);
        tables.addTo(Counter.LIVE_INODES, 1);
        return row;
    }
}
