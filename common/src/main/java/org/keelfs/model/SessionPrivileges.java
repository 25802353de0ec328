package org.keelfs.model;

import org.jspecify.annotations.Nullable;

/**
 * The permissions of a session: what it may do in its volume, and which users and groups it may act
 * as. They never grow after the session has opened (DESIGN, "Permissions").
 *
 * @param uids the users that a session without the root role may act as. A user's session has one
 * @param gids the groups that it may act as. A user is a member of all of them
 * @param personGid the primary group if the session belongs to a user, or null if it belongs to a
 *     host
 */
public record SessionPrivileges(
        VolumeRole role, IdRanges uids, IdRanges gids, @Nullable Integer personGid) {
    /**
     * The uid and gid that a host gives to root and to foreign users, as root_squash of exports(5)
     * does.
     */
    public static final int NOBODY = 65534;

    /** A host with the role root. */
    public static final SessionPrivileges ROOT =
            new SessionPrivileges(VolumeRole.ROOT, IdRanges.NONE, IdRanges.NONE, null);

    /** Returns whether the session is unprivileged, so that the servers check its permissions. */
    public boolean isUnprivileged() {
        return role != VolumeRole.ROOT;
    }

    public boolean isLoggedInUser() {
        return personGid != null;
    }

    /** Whether the session may act as this user. Every host may act as nobody. */
    public boolean hasUid(int uid) {
        return !isUnprivileged() || uids.contains(uid) || (uid == NOBODY && !isLoggedInUser());
    }

    /** Whether the session may act as a member of this group. */
    public boolean hasGid(int gid) {
        return !isUnprivileged() || gids.contains(gid) || (gid == NOBODY && !isLoggedInUser());
    }

    /**
     * Returns whether these permissions include all of the others. A session whose permissions are
     * no longer included must be narrowed or terminated.
     */
    public boolean includes(SessionPrivileges other) {
        return !isUnprivileged()
                || (role.compareTo(other.role) >= 0
                        && uids.containsAll(other.uids)
                        && gids.containsAll(other.gids));
    }

    /** The permissions that are among both these and the others. */
    public SessionPrivileges intersect(SessionPrivileges other) {
        if (other.includes(this)) {
            return this;
        }
        return includes(other)
                ? other
                : new SessionPrivileges(
                        role.compareTo(other.role) < 0 ? role : other.role,
                        uids.intersect(other.uids),
                        gids.intersect(other.gids),
                        personGid);
    }
}
