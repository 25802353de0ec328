package org.keelfs.model;

import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The credentials of the process that requests an operation.
 *
 * @param uid effective (file system) user, unsigned 32 bits
 * @param gid effective group
 * @param groups supplementary groups, sorted ascending as signed ints; empty when the adapter does
 *     not know them
 * @param capabilities effective capabilities, one bit each
 * @param mapped the ids to whose files the capabilities apply; null if the caller is in the user
 *     namespace of the mount
 */
public record Caller(
        int uid, int gid, int[] groups, long capabilities, @Nullable MappedIds mapped) {
    private static final long ALL = -1;

    /** The superuser. */
    public static final Caller ROOT = new Caller(0, 0, new int[0]);

    public Caller {
        groups = groups.clone();
        Arrays.sort(groups);
    }

    /** A caller in the user namespace of the mount. */
    public Caller(int uid, int gid, int[] groups, long capabilities) {
        this(uid, gid, groups, capabilities, null);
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

    /** Returns whether the capability applies to the whole file system, like capable() in Linux. */
    public boolean has(LinuxCapability capability) {
        return mapped == null && holds(capability);
    }

    /**
     * Returns whether the capability applies to this file, like capable_wrt_inode_uidgid() in
     * Linux.
     */
    public boolean has(LinuxCapability capability, Attributes file) {
        return holds(capability)
                && (mapped == null
                        || (mapped.uids().contains(file.uid())
                                && mapped.gids().contains(file.gid())));
    }

    /**
     * Whether the caller may act as the owner, as inode_owner_or_capable() in Linux. The group need
     * not be mapped.
     */
    public boolean isOwnerOrCapable(Attributes file) {
        return uid == file.uid()
                || (holds(LinuxCapability.FOWNER)
                        && (mapped == null || mapped.uids().contains(file.uid())));
    }

    private boolean holds(LinuxCapability capability) {
        return (capabilities & capability.bit()) != 0;
    }

    /** Returns a copy with one more supplementary group. */
    public Caller withGroup(int group) {
        int[] more = Arrays.copyOf(groups, groups.length + 1);
        more[groups.length] = group;
        return new Caller(uid, gid, more, capabilities, mapped);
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
                && capabilities == c.capabilities
                && Objects.equals(mapped, c.mapped);
    }

    @Override
    public int hashCode() {
        return 31 * (31 * (31 * uid + gid) + Arrays.hashCode(groups)) + Long.hashCode(capabilities);
    }
}
