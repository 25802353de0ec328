package org.keelfs.model;

import org.jspecify.annotations.Nullable;

/**
 * What a session may do in its volume, and for whom it may speak. The rights are fixed when the
 * session opens (DESIGN, "Rights").
 *
 * @param uids users that a session below the role root may speak for. A person has one
 * @param gids groups that it may speak for. A person is in all of them
 * @param personGid the primary group if the session is a person's; null: it is a host's
 */
public record SessionRights(
        VolumeRole role, IdRanges uids, IdRanges gids, @Nullable Integer personGid) {
    /**
     * The uid and gid that a host gives to root and to foreign users, as root_squash of exports(5)
     * does.
     */
    public static final int NOBODY = 65534;

    /** A host with the role root. */
    public static final SessionRights ROOT =
            new SessionRights(VolumeRole.ROOT, IdRanges.NONE, IdRanges.NONE, null);

    /** Whether the servers check the rights of this session. */
    public boolean isLimited() {
        return role != VolumeRole.ROOT;
    }

    public boolean isPerson() {
        return personGid != null;
    }

    /** Whether the session may act as this user. Every host may act as nobody. */
    public boolean hasUid(int uid) {
        return !isLimited() || uids.contains(uid) || (uid == NOBODY && !isPerson());
    }

    /** Whether the session may act as a member of this group. */
    public boolean hasGid(int gid) {
        return !isLimited() || gids.contains(gid) || (gid == NOBODY && !isPerson());
    }

    /**
     * Whether these rights include all of the others. A session whose rights are not included any
     * more has to end.
     */
    public boolean includes(SessionRights other) {
        return !isLimited()
                || (role.compareTo(other.role) >= 0
                        && uids.containsAll(other.uids)
                        && gids.containsAll(other.gids));
    }
}
