package org.keelfs.schema;

/**
 * A quota.
 *
 * @param limit each part may be {@link Usage#NO_LIMIT}
 * @param usedWhenSet the usage when the quota was set. It may exceed the limit, and is raised when
 *     moved files exceed it. The bound that the server enforces starts at the greater of the two,
 *     so that applications can still fill holes in existing files
 */
public record QuotaRow(QuotaAccount account, Usage limit, Usage usedWhenSet) {
    /**
     * Maximum number of quotas that administrators may set in a cluster. The status reads them all
     * every 5 s.
     */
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
