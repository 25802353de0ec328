package org.keelfs.model;

import java.util.List;

/**
 * The ids that a user namespace maps. Capabilities in the namespace apply only to files owned by
 * these ids (user_namespaces(7)).
 *
 * @param uids as the mount sees them
 * @param gids as the mount sees them
 */
public record MappedIds(IdRanges uids, IdRanges gids) {
    private static final IdRanges EVERY_ID = new IdRanges(List.of(new IdRanges.Range(0, -1)));

    /** A namespace that maps all ids. */
    public static final MappedIds ALL = new MappedIds(EVERY_ID, EVERY_ID);
}
