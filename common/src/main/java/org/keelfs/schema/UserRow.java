package org.keelfs.schema;

import java.util.List;

/**
 * A user. The user is disabled while there is a revocation of this name that extends to {@code
 * enabledMs} or later. Revocations survive a restore of the tables, so the disabled state does too.
 *
 * @param uid also the gid of the user's primary group
 * @param account a random value that distinguishes this user's certificates from those of another
 *     user who had the same name
 * @param enabledMs certificates issued before this time grant no permissions; milliseconds since
 *     1970
 * @param groups names of the user's supplementary groups
 */
public record UserRow(String name, int uid, String account, long enabledMs, List<String> groups) {
    public UserRow withEnabledMs(long ms) {
        return new UserRow(name, uid, account, ms, groups);
    }

    public UserRow withGroups(List<String> names) {
        return new UserRow(name, uid, account, enabledMs, names);
    }
}
