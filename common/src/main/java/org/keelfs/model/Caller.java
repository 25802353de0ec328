package org.keelfs.model;

import java.util.Arrays;

/**
 * The process that asks for an operation.
 *
 * @param uid effective (file system) user, unsigned 32 bits
 * @param gid effective group
 * @param groups supplementary groups, sorted ascending as signed ints; empty when the adapter does
 *     not know them
 * @param capabilities effective capabilities, one bit each
 */
public record Caller(int uid, int gid, int[] groups, long capabilities) {
    private static final long ALL = -1;

    /** The superuser. */
    public static final Caller ROOT = new Caller(0, 0, new int[0]);

    public Caller {
        groups = groups.clone();
        Arrays.sort(groups);
    }

    /**
     * A caller with the default capabilities of its user: all for the superuser, none for others.
     */
    public Caller(int uid, int gid, int[] groups) {
        this(uid, gid, groups, uid == 0 ? ALL : 0);
    }

    /** Whether the user is the superuser. */
    public boolean isRoot() {
        return uid == 0;
    }

    public boolean has(LinuxCapability capability) {
        return (capabilities & capability.bit()) != 0;
    }

    public boolean isInGroup(int group) {
        return gid == group || Arrays.binarySearch(groups, group) >= 0;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Caller c
                && uid == c.uid
                && gid == c.gid
                && Arrays.equals(groups, c.groups)
                && capabilities == c.capabilities;
    }

    @Override
    public int hashCode() {
        return 31 * (31 * (31 * uid + gid) + Arrays.hashCode(groups)) + Long.hashCode(capabilities);
    }
}
