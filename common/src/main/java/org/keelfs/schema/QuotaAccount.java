package org.keelfs.schema;

import java.util.List;
import org.keelfs.model.InodeId;

/**
 * A volume, directory, user or group whose usage is tracked, and which may have a quota.
 *
 * @param id inode number, uid or gid; 0 for a volume
 */
public record QuotaAccount(int volume, Kind kind, long id) {
    /** Holds the quota that each new private volume gets. No volume has the number 0. */
    public static final QuotaAccount NEW_PRIVATE_VOLUMES = ofVolume(0);

    /**
     * Determines which inodes are charged to the account. The order of the constants is part of the
     * database keys and of the messages.
     */
    public enum Kind {
        /** All inodes except the root, including unlinked ones. A quota on "/" is of this kind. */
        VOLUME,
        /** All inodes whose first name is below a directory. */
        DIRECTORY,
        USER,
        GROUP
    }

    /**
     * Returns the pseudo-account whose exhausted quota applies to everything that lies too deep for
     * the server to find its real quotas.
     */
    public static QuotaAccount tooDeep(int volume) {
        return new QuotaAccount(volume, Kind.DIRECTORY, 0);
    }

    public static QuotaAccount ofVolume(int volume) {
        return new QuotaAccount(volume, Kind.VOLUME, 0);
    }

    public static QuotaAccount ofDirectory(int volume, InodeId directory) {
        return new QuotaAccount(volume, Kind.DIRECTORY, directory.value());
    }

    public static QuotaAccount ofUser(int volume, int uid) {
        return new QuotaAccount(volume, Kind.USER, Integer.toUnsignedLong(uid));
    }

    public static QuotaAccount ofGroup(int volume, int gid) {
        return new QuotaAccount(volume, Kind.GROUP, Integer.toUnsignedLong(gid));
    }

    /**
     * Returns the volume, user and group accounts that an inode is charged to, but not its
     * directories. A root directory has none.
     */
    public static List<QuotaAccount> ownersOf(InodeRow row) {
        int volume = row.volume();
        return row.parent().equals(row.id())
                ? List.of()
                : List.of(
                        ofVolume(volume),
                        ofUser(volume, row.attributes().uid()),
                        ofGroup(volume, row.attributes().gid()));
    }

    public boolean isOwner() {
        return kind == Kind.USER || kind == Kind.GROUP;
    }

    /** For messages: "user 1000". */
    public String describe() {
        return switch (kind) {
            case VOLUME -> "the volume";
            case DIRECTORY -> "the directory with inode " + id;
            case USER -> "user " + id;
            case GROUP -> "group " + id;
        };
    }
}
