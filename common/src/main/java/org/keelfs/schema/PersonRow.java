package org.keelfs.schema;

import java.util.List;

/**
 * A user. She is disabled while a revocation of her name reaches {@code enabledMs}. Revocations
 * outlive a restore of the tables, and so does this state.
 *
 * @param uid also the gid of her primary group
 * @param account random; tells her certificates from those of another user who had this name
 * @param enabledMs certificates that were issued earlier have no right; milliseconds since 1970
 * @param groups names of her other groups
 */
public record PersonRow(String name, int uid, String account, long enabledMs, List<String> groups) {
    public PersonRow withEnabledMs(long ms) {
        return new PersonRow(name, uid, account, ms, groups);
    }

    public PersonRow withGroups(List<String> names) {
        return new PersonRow(name, uid, account, enabledMs, names);
    }
}
