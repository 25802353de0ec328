package org.keelfs.metadata.access;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.LinkRow;
import org.keelfs.schema.Tables;

/**
 * Decides whether a session can get to an inode through the directory tree (DESIGN, "Permissions").
 * The check is needed because calls identify inodes by number, and anybody can guess a number. A
 * session reaches the root, each inode on which it has a lease or a pin, and each entry of a
 * directory that it reaches and may search.
 *
 * <p>An instance serves one call, and caches the directories that were reached.
 */
public final class Reachability {
    /**
     * Maximum number of a file's hard links that are tried. A lookup through any further link
     * grants a lease, which makes the file reachable.
     */
    private static final int LINKS_MAX = 256;

    /**
     * After this many hard links have been read in one call, only the first link of each file is
     * tried.
     */
    private static final int CALL_LINKS_MAX = 131_072;

    /**
     * Maximum number of directories that one call reads, which takes a fraction of a second. A
     * well-behaved mount holds leases along the path.
     */
    private static final int STEPS_MAX = 32_768;

    private final Tables tables;
    private final SessionId session;
    private final SessionPrivileges privileges;
    private final Predicate<InodeId> isLeased;
    private final Set<InodeId> reached = new LinkedHashSet<>();
    private int steps;
    private int links;

    /**
     * @param isLeased whether the session has a lease on an inode
     */
    public Reachability(
            Tables tables,
            SessionId session,
            SessionPrivileges privileges,
            Predicate<InodeId> isLeased) {
        this.tables = tables;
        this.session = session;
        this.privileges = privileges;
        this.isLeased = isLeased;
    }

    /**
     * @param row an inode of the session's volume
     */
    public boolean includes(InodeRow row) {
        if (!privileges.isUnprivileged() || isHeld(row.id())) {
            return true;
        }
        if (row.isDirectory()) {
            return row.parent().equals(row.id()) || opens(row.parent());
        }
        List<LinkRow> names = tables.links(row.id(), links < CALL_LINKS_MAX ? LINKS_MAX : 1);
        links += names.size();
        for (LinkRow link : names) {
            if (opens(link.directory())) {
                return true;
            }
        }
        return false;
    }

    private boolean isHeld(InodeId id) {
        return isLeased.test(id) || reached.contains(id) || tables.isPinned(id, session);
    }

    /** Whether the session reaches this directory, and may search it. */
    private boolean opens(InodeId directory) {
        if (reached.contains(directory)) {
            return true;
        }
        List<InodeId> way = new ArrayList<>();
        for (InodeId at = directory; reached.contains(at) || steps++ < STEPS_MAX; ) {
            InodeRow row = tables.inode(at);
            if (row == null
                    || !SessionPermissions.allows(
                            tables, privileges, row, SessionPermissions.Use.SEARCH)) {
                return false;
            }
            way.add(at);
            if (row.parent().equals(at) || isHeld(at)) {
                reached.addAll(way);
                return true;
            }
            at = row.parent();
        }
        return false;
    }
}
