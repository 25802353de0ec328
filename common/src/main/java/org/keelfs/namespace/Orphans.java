package org.keelfs.namespace;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.Tables;

/**
 * Deletes inodes that are no longer in use. A file that is unlinked while open must stay usable, so
 * an inode without links lives for as long as a session pins it.
 */
public final class Orphans {
    private Orphans() {}

    /**
     * Removes pins of a terminated session, and the inodes that only these pins kept alive.
     *
     * @param limit maximum number of pins that this call removes
     * @return whether more pins may be left
     */
    public static boolean releasePins(Tables tables, SessionId session, int limit) {
        List<InodeId> pinned = tables.pinsOf(session, limit);
        pinned.forEach(inode -> release(tables, inode, session));
        return pinned.size() == limit;
    }

    static void release(NamespaceTables tables, InodeId inode, SessionId session) {
        tables.deletePin(inode, session);
        InodeRow row = tables.inode(inode);
        if (row != null) {
            removeIfUnused(tables, row);
        } else {
            // The pin kept early chunks, whose file will now never be created.
            Removals.removeChunks(tables, inode, 0);
        }
    }

    /**
     * Handles an inode that has lost a link. A mount pins the inode that it looked up, if that is
     * open. But another mount may since have put another file under the name, and that file may be
     * open too. Such a file is therefore pinned here, and the mount unpins it.
     *
     * @return whether the inode was removed
     */
    static boolean removeOrPin(
            NamespaceTables tables, InodeRow row, @Nullable InodeId lookedUp, SessionId session) {
        if (isPinnedByRemoval(row.attributes(), lookedUp)) {
            tables.putPin(row.id(), session);
        }
        return removeIfUnused(tables, row);
    }

    /**
     * Whether unlink or rename has pinned the inode that lost a name.
     *
     * @param victim its attributes after the command
     * @param lookedUp as in the command
     */
    public static boolean isPinnedByRemoval(Attributes victim, @Nullable InodeId lookedUp) {
        return lookedUp != null
                && !lookedUp.equals(victim.inode())
                && victim.isRegular()
                && victim.linkCount() == 0;
    }

    /**
     * Removes an inode without links and pins, and everything that belongs to it. Returns whether
     * it did.
     */
    public static boolean removeIfUnused(NamespaceTables tables, InodeRow row) {
        if (row.attributes().linkCount() > 0 || tables.isPinnedByAny(row.id())) {
            return false;
        }
        Removals.removeAll(tables, row);
        tables.deleteInode(row.id());
        tables.addTo(Counter.LIVE_INODES, -1);
        return true;
    }
}
