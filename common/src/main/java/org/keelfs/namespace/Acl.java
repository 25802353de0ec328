package org.keelfs.namespace;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Caller;
import org.keelfs.model.Name;
import org.keelfs.model.SessionPrivileges;

/**
 * A POSIX access control list (acl(5)). Immutable. The entries are in the order of Linux: owner,
 * users, owning group, groups, mask, others. The rules are those of fs/posix_acl.c.
 */
public final class Acl {
    public static final Name ACCESS = Name.of("system.posix_acl_access");
    public static final Name DEFAULT = Name.of("system.posix_acl_default");

    private static final int XATTR_VERSION = 2;
    private static final int HEADER_BYTES = 4;
    private static final int ENTRY_BYTES = 8;

    private static final int USER_OBJ = 0x01;
    private static final int USER = 0x02;
    private static final int GROUP_OBJ = 0x04;
    private static final int GROUP = 0x08;
    private static final int MASK = 0x10;
    private static final int OTHER = 0x20;

    /** ACL_UNDEFINED_ID of linux/posix_acl.h. */
    private static final int NO_ID = -1;

    /**
     * The permissions of one entry.
     *
     * @param id null for the "others" entry
     */
    public record AclGrant(String kind, @Nullable Integer id, int permissions) {}

    private record AclEntry(int tag, int permissions, int id) {
        AclEntry with(int newPermissions) {
            return new AclEntry(tag, newPermissions, id);
        }

        boolean isMasked() {
            return tag == USER || tag == GROUP_OBJ || tag == GROUP;
        }
    }

    /** An ACL and a mode that have been adjusted to agree with each other. */
    record Fitted(Acl acl, int mode) {}

    private final List<AclEntry> entries;

    private Acl(List<AclEntry> entries) {
        this.entries = List.copyOf(entries);
    }

    /**
     * Decodes the value of the extended attribute. Returns null for a list without entries, which
     * means that there is no ACL.
     */
    public static @Nullable Acl decode(byte[] value) {
        if (value.length == 0) {
            return null;
        }
        if (value.length < HEADER_BYTES || (value.length - HEADER_BYTES) % ENTRY_BYTES != 0) {
            throw new FsException(Errno.EINVAL, "an access control list has an invalid length");
        }
        ByteBuffer in = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN);
        if (in.getInt() != XATTR_VERSION) {
            throw new FsException(Errno.EOPNOTSUPP, "an access control list of another version");
        }
        List<AclEntry> entries = new ArrayList<>();
        while (in.hasRemaining()) {
            entries.add(new AclEntry(in.getShort() & 0xFFFF, in.getShort() & 0xFFFF, in.getInt()));
        }
        if (entries.isEmpty()) {
            return null;
        }
        requireValid(entries);
        return new Acl(entries);
    }

    /**
     * Tags ascend, each of the three base entries is there once, and entries for users or groups
     * need a mask.
     */
    private static void requireValid(List<AclEntry> entries) {
        int before = 0;
        int seen = 0;
        for (AclEntry e : entries) {
            boolean repeatable = e.tag == USER || e.tag == GROUP;
            boolean known = Integer.bitCount(e.tag) == 1 && e.tag <= OTHER;
            boolean ordered = e.tag > before || (e.tag == before && repeatable);
            if (!known || !ordered || (e.permissions & ~7) != 0) {
                throw new FsException(Errno.EINVAL, "a bad entry in an access control list");
            }
            before = e.tag;
            seen |= e.tag;
        }
        int base = USER_OBJ | GROUP_OBJ | OTHER;
        boolean needsMask = (seen & (USER | GROUP)) != 0;
        if ((seen & base) != base || (needsMask && (seen & MASK) == 0)) {
            throw new FsException(Errno.EINVAL, "an access control list lacks an entry");
        }
    }

    public byte[] encode() {
        ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES + entries.size() * ENTRY_BYTES);
        out.order(ByteOrder.LITTLE_ENDIAN).putInt(XATTR_VERSION);
        for (AclEntry e : entries) {
            out.putShort((short) e.tag).putShort((short) e.permissions).putInt(e.id);
        }
        return out.array();
    }

    /** Returns a copy with the user and group ids translated. */
    public Acl withIds(IntUnaryOperator users, IntUnaryOperator groups) {
        return sorted(
                entries.stream()
                        .map(
                                e ->
                                        switch (e.tag) {
                                            case USER ->
                                                    new AclEntry(
                                                            e.tag,
                                                            e.permissions,
                                                            users.applyAsInt(e.id));
                                            case GROUP ->
                                                    new AclEntry(
                                                            e.tag,
                                                            e.permissions,
                                                            groups.applyAsInt(e.id));
                                            default -> e;
                                        })
                        .toList());
    }

    private static Acl sorted(List<AclEntry> entries) {
        return new Acl(
                entries.stream()
                        .sorted(
                                Comparator.comparingInt(AclEntry::tag)
                                        .thenComparing(AclEntry::id, Integer::compareUnsigned))
                        .toList());
    }

    /** Returns the ACL that is equivalent to these permission bits. */
    public static Acl ofMode(int mode) {
        return new Acl(
                List.of(
                        new AclEntry(USER_OBJ, mode >> 6 & 7, NO_ID),
                        new AclEntry(GROUP_OBJ, mode >> 3 & 7, NO_ID),
                        new AclEntry(OTHER, mode & 7, NO_ID)));
    }

    /** Returns a copy in which the entry of this group has no write permission. */
    public Acl withoutWrite(int gid) {
        return new Acl(
                entries.stream()
                        .map(
                                e ->
                                        e.tag == GROUP && e.id == gid
                                                ? e.with(e.permissions & ~Modes.WRITE)
                                                : e)
                        .toList());
    }

    /**
     * Returns a copy with this entry for a group. The mask grows as needed, but no other entry
     * gains permissions from that.
     */
    public Acl withGroup(int gid, int permissions) {
        int mask = modeBits() >> 3 & 7;
        int gained = permissions & ~mask;
        var changed = new ArrayList<AclEntry>();
        for (AclEntry e : entries) {
            if (e.tag != MASK && !(e.tag == GROUP && e.id == gid)) {
                changed.add(e.isMasked() ? e.with(e.permissions & ~gained) : e);
            }
        }
        changed.add(new AclEntry(GROUP, permissions, gid));
        changed.add(new AclEntry(MASK, mask | permissions, NO_ID));
        return sorted(changed);
    }

    /**
     * Returns a copy without the entry of a group. The mask is removed together with the last named
     * entry.
     */
    public Acl withoutGroup(int gid) {
        var rest = new Acl(entries.stream().filter(e -> e.tag != GROUP || e.id != gid).toList());
        boolean named = rest.entries.stream().anyMatch(e -> e.tag == USER || e.tag == GROUP);
        return named || rest.entries.size() == entries.size() ? rest : withoutNames();
    }

    /**
     * Returns the permissions of the owner, the owning group and the others, without named entries.
     */
    public Acl withoutNames() {
        return ofMode(modeBits() & (0707 | permissionsOf(GROUP_OBJ) << 3));
    }

    /**
     * Returns the effective permissions of each entry, with the mask applied, for a file with these
     * owners.
     */
    public List<AclGrant> permissions(int uid, int gid) {
        int mask = modeBits() >> 3 & 7;
        var privileges = new ArrayList<AclGrant>();
        for (AclEntry e : entries) {
            int permissions = e.isMasked() ? e.permissions & mask : e.permissions;
            switch (e.tag) {
                case USER_OBJ -> privileges.add(new AclGrant("owner", uid, permissions));
                case USER -> privileges.add(new AclGrant("user", e.id, permissions));
                case GROUP_OBJ -> privileges.add(new AclGrant("owning group", gid, permissions));
                case GROUP -> privileges.add(new AclGrant("group", e.id, permissions));
                case OTHER -> privileges.add(new AclGrant("others", null, permissions));
                default -> {}
            }
        }
        return privileges;
    }

    /**
     * Returns the mode without the permission bits that would allow somebody more than this list
     * does, for an application that checks only the mode. A named user may or may not be in the
     * owning group, so that entry limits the bits of both the group and the others. A named group
     * limits only the others, because members of the owning group have at least that group's
     * permissions.
     *
     * @param mode the low 12 bits of st_mode
     * @param uid the file's owner
     * @param gid the file's group
     */
    public int narrow(int mode, int uid, int gid) {
        int mask = modeBits() >> 3 & 7;
        int group = permissionsOf(GROUP_OBJ) & mask;
        int others = permissionsOf(OTHER);
        for (AclEntry e : entries) {
            if (e.tag == USER && e.id != uid) {
                group &= e.permissions;
                others &= e.permissions & mask;
            } else if (e.tag == GROUP && e.id != gid) {
                others &= e.permissions & mask;
            }
        }
        return mode & (~077 | group << 3 | others);
    }

    /** The bits of the mask that only named entries can use, in the group's place of a mode. */
    public int maskBeyondOwningGroup() {
        return modeBits() & 070 & ~(permissionsOf(GROUP_OBJ) << 3);
    }

    /** Returns whether every entry grants all of the requested permission bits. */
    public boolean allowsEverybody(int mask) {
        return entries.stream().allMatch(e -> (e.permissions & mask) == mask);
    }

    /** Returns whether the ACL can be expressed by mode bits alone. */
    public boolean isMinimal() {
        return entries.size() == 3;
    }

    /** The permission bits of this list. With a mask, the group's bits are those of the mask. */
    int modeBits() {
        int mask = permissionsOf(MASK);
        int group = mask >= 0 ? mask : permissionsOf(GROUP_OBJ);
        return permissionsOf(USER_OBJ) << 6 | group << 3 | permissionsOf(OTHER);
    }

    private int permissionsOf(int tag) {
        for (AclEntry e : entries) {
            if (e.tag == tag) {
                return e.permissions;
            }
        }
        return -1;
    }

    /** The list after chmod(2). */
    Acl withMode(int mode) {
        boolean hasMask = permissionsOf(MASK) >= 0;
        List<AclEntry> changed = new ArrayList<>(entries.size());
        for (AclEntry e : entries) {
            changed.add(
                    switch (e.tag) {
                        case USER_OBJ -> e.with(mode >> 6 & 7);
                        case GROUP_OBJ -> hasMask ? e : e.with(mode >> 3 & 7);
                        case MASK -> e.with(mode >> 3 & 7);
                        case OTHER -> e.with(mode & 7);
                        default -> e;
                    });
        }
        return new Acl(changed);
    }

    /**
     * The list and mode of a new file under this default ACL. Both allow only what the other
     * allows.
     */
    Fitted fitTo(int mode) {
        boolean hasMask = permissionsOf(MASK) >= 0;
        int fitted = mode & ~Modes.PERMISSIONS;
        List<AclEntry> changed = new ArrayList<>(entries.size());
        for (AclEntry e : entries) {
            int shift =
                    switch (e.tag) {
                        case USER_OBJ -> 6;
                        case GROUP_OBJ -> hasMask ? -1 : 3;
                        case MASK -> 3;
                        case OTHER -> 0;
                        default -> -1;
                    };
            AclEntry kept = shift < 0 ? e : e.with(e.permissions & mode >> shift & 7);
            if (shift >= 0) {
                fitted |= kept.permissions << shift;
            }
            changed.add(kept);
        }
        return new Fitted(new Acl(changed), fitted);
    }

    /**
     * Returns whether a caller who does not own the file has all of the requested permission bits.
     */
    public boolean allows(Caller caller, int owningGroup, int mask) {
        boolean inAGroup = false;
        for (AclEntry e : entries) {
            boolean allowed = (e.permissions & mask) == mask;
            switch (e.tag) {
                case USER -> {
                    if (e.id == caller.uid()) {
                        return allowed && maskAllows(mask);
                    }
                }
                case GROUP_OBJ, GROUP -> {
                    if (caller.isInGroup(e.tag == GROUP ? e.id : owningGroup)) {
                        inAGroup = true;
                        if (allowed) {
                            return maskAllows(mask);
                        }
                    }
                }
                case OTHER -> {
                    return !inAGroup && allowed;
                }
                default -> {}
            }
        }
        return false;
    }

    /**
     * Returns whether one of the ids of a session that does not own the file has all of the
     * requested permission bits.
     */
    public boolean allows(SessionPrivileges privileges, int owningGroup, int mask) {
        boolean matched = false;
        for (AclEntry e : entries) {
            boolean allowed = (e.permissions & mask) == mask;
            boolean matches =
                    switch (e.tag) {
                        case USER -> privileges.hasUid(e.id);
                        case GROUP_OBJ -> privileges.hasGid(owningGroup);
                        case GROUP -> privileges.hasGid(e.id);
                        default -> false;
                    };
            if (matches && (allowed || (e.tag == USER && privileges.isLoggedInUser()))) {
                return allowed && maskAllows(mask);
            }
            matched |= matches;
        }
        return !matched && (permissionsOf(OTHER) & mask) == mask;
    }

    private boolean maskAllows(int mask) {
        int limit = permissionsOf(MASK);
        return limit < 0 || (limit & mask) == mask;
    }
}
