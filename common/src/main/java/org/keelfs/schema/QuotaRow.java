package org.keelfs.schema;

/**
 * A quota.
 *
 * @param limit each part may be {@link Usage#NO_LIMIT}
 * @param usedWhenSet may be above the limit, and rises when moved files pass it. The server's own
 *     bound begins at the greater of the two, so programs can still fill the holes of files that
 *     were there
 */
public record QuotaRow(QuotaAccount account, Usage limit, Usage usedWhenSet) {
    /** Quotas that administrators may set in a cluster. The status reads them all every 5 s. */
    public static final int COUNT_MAX = 10_000;

    /** The message of ENOENT when a directory, user or group exists but has no quota. */
    public static final String MISSING = "there is no such quota";

    /**
     * The usage that a mount may add under a quota before the server has counted it: 256 MiB, and a
     * full queue of commands.
     */
    public static final Usage MOUNT_ALLOWANCE =
            new Usage((256 << 20) / Usage.BLOCK_BYTES, 16 * 1024);
}
