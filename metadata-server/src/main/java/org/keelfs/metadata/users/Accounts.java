package org.keelfs.metadata.users;

import com.google.protobuf.ByteString;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.schema.GroupRow;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.MemberRow;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.UserTables;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.MessageLimits;

/**
 * Derives the permissions of hosts and users in a volume from their rows. Valid during one read of
 * the tables.
 */
public final class Accounts {
    private final Tables tables;
    private final UserTables rows;

    /** Loaded on first use, because checks of hosts do not need it. */
    private @Nullable Map<String, Long> revokedUntilMs;

    public Accounts(Tables tables) {
        this.tables = tables;
        this.rows = tables.users();
    }

    /** A new {@link PeerIdentity#account}. */
    public static String randomAccount() {
        return UUID.randomUUID().toString();
    }

    /** The hash of a proof that the rows keep. */
    public static byte[] hashOf(ByteString proof) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(proof.toByteArray());
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    /** The permissions of a certificate's holder in a volume, or null if it has none. */
    public @Nullable SessionPrivileges privilegesOf(PeerIdentity holder, VolumeRow volume) {
        return MirrorRows.limit(tables, volume.id(), holder.account(), grantedTo(holder, volume));
    }

    private @Nullable SessionPrivileges grantedTo(PeerIdentity holder, VolumeRow volume) {
        if (holder.role() == Role.PERSON) {
            UserRow userRow = userRowOf(holder);
            return userRow == null ? null : privilegesOf(userRow, volume);
        }
        // A certificate that names a removed volume is not valid for a new volume of that name.
        boolean former =
                !holder.volumes().isEmpty()
                        && holder.issuedMs() <= tables.removedVolumes().removedMs(volume.name());
        return holder.mayUse(volume.name()) && !volume.isPrivate() && !former
                ? privilegesOfHost(holder.commonName(), holder.account())
                : null;
    }

    /**
     * The volume as this holder may see it, or null. Users get their own key slot instead of the
     * keyring, which would let them guess the volume's password.
     */
    public @Nullable VolumeRow visible(PeerIdentity holder, VolumeRow volume) {
        if (holder.role() != Role.ADMIN && privilegesOf(holder, volume) == null) {
            return null;
        }
        if (holder.role() != Role.PERSON) {
            return volume;
        }
        byte[] slot = rows.slot(holder.user(), volume.name());
        return volume.withKeyring(slot == null ? new byte[0] : slot);
    }

    /** Whether the holder is an administrator, or the owner of this private volume. */
    public boolean mayRemove(PeerIdentity holder, VolumeRow volume) {
        UserRow userRow = holder.role() == Role.PERSON ? userRowOf(holder) : null;
        return holder.role() == Role.ADMIN
                || (userRow != null
                        && volume.owner() != null
                        && volume.owner().account().equals(userRow.account()));
    }

    /**
     * Whether the holder may create and delete snapshots of the volume, and see all of its changes.
     */
    public boolean mayManage(PeerIdentity holder, VolumeRow volume) {
        return mayRemove(holder, volume)
                || (privilegesOf(holder, volume) instanceof SessionPrivileges privileges
                        && !privileges.isUnprivileged());
    }

    /**
     * The user whose certificate this is. Returns null if the user is removed or disabled, or the
     * login is no longer valid.
     */
    @Nullable UserRow userRowOf(PeerIdentity holder) {
        UserRow userRow = rows.user(holder.user());
        boolean valid =
                userRow != null
                        && userRow.account().equals(holder.account())
                        && holder.issuedMs() >= userRow.enabledMs()
                        && !isDisabled(userRow);
        return valid ? userRow : null;
    }

    /**
     * The highest role of the user or any of the user's groups, with the user's ids. Returns null
     * if there is no role.
     */
    public @Nullable SessionPrivileges privilegesOf(UserRow userRow, VolumeRow volume) {
        MemberRow member = memberOf(userRow, volume);
        VolumeRole highest = member == null ? roleOf(userRow.name(), volume) : member.role();
        IntStream.Builder gids = IntStream.builder().add(userRow.uid());
        for (String name : userRow.groups()) {
            GroupRow group = rows.group(name);
            if (group != null) {
                gids.add(group.gid());
            }
            VolumeRole role = roleOf(name, volume);
            if (role != null && (highest == null || role.compareTo(highest) > 0)) {
                highest = role;
            }
        }
        return highest == null
                ? null
                : new SessionPrivileges(
                        highest,
                        IdRanges.of(userRow.uid()),
                        IdRanges.of(gids.build().toArray()),
                        userRow.uid());
    }

    /** Roles have no effect in a private volume. */
    private @Nullable VolumeRole roleOf(String name, VolumeRow volume) {
        return volume.isPrivate() ? null : rows.role(name, volume.name());
    }

    /** The user's membership in a private volume, or null. */
    @Nullable MemberRow memberOf(UserRow userRow, VolumeRow volume) {
        MemberRow member = volume.isPrivate() ? rows.member(volume.id(), userRow.name()) : null;
        return member != null && member.account().equals(userRow.account()) ? member : null;
    }

    /** The highest key generation that a private volume ever had, including before a restore. */
    int lastGeneration(VolumeOwner owner) {
        return Math.clamp(
                revokedUntilMs(owner.revocation()),
                owner.generation(),
                MessageLimits.GENERATIONS_MAX);
    }

    /** Whether a restore has undone a change of the keys. The rows may then name former members. */
    boolean hasOldKeys(VolumeRow volume) {
        VolumeOwner owner = volume.owner();
        return owner != null && lastGeneration(owner) > owner.generation();
    }

    /** Whether a user who has permissions in the volume also has a usable key slot. */
    boolean hasKey(String user, VolumeRow volume) {
        return volume.isPrivate() ? !hasOldKeys(volume) : rows.slot(user, volume.name()) != null;
    }

    /**
     * The permissions of a host, or null. A certificate with an account never falls back to the
     * role root, because a restore may have lost its row.
     */
    @Nullable SessionPrivileges privilegesOfHost(String name, String account) {
        HostRow host = rows.host(name);
        if (account.isEmpty()) {
            return host == null ? SessionPrivileges.ROOT : host.privileges();
        }
        return host != null && host.account().equals(account) ? host.privileges() : null;
    }

    boolean isDisabled(UserRow userRow) {
        return revokedUntilMs(PeerIdentity.nameOfUser(userRow.name())) >= userRow.enabledMs();
    }

    /**
     * The issue time up to which certificates of this name are refused, or -1 if none is revoked.
     */
    long revokedUntilMs(String commonName) {
        if (revokedUntilMs == null) {
            revokedUntilMs =
                    tables.revocations().stream()
                            .collect(Collectors.toMap(RevocationRow::name, RevocationRow::untilMs));
        }
        return revokedUntilMs.getOrDefault(commonName, -1L);
    }
}
