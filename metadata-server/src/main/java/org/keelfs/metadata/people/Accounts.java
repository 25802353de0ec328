package org.keelfs.metadata.people;

import com.google.protobuf.ByteString;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionRights;
import org.keelfs.model.VolumeRole;
import org.keelfs.schema.GroupRow;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.MemberRow;
import org.keelfs.schema.PeopleTables;
import org.keelfs.schema.PersonRow;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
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
    private final PeopleTables rows;

    /** Loaded on first use, because checks of hosts do not need it. */
    private @Nullable Map<String, Long> revokedUntilMs;

    public Accounts(Tables tables) {
        this.tables = tables;
        this.rows = tables.people();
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
    public @Nullable SessionRights rightsOf(PeerIdentity holder, VolumeRow volume) {
        if (holder.role() == Role.PERSON) {
            PersonRow person = personOf(holder);
            return person == null ? null : rightsOf(person, volume);
        }
        // A certificate that names a removed volume is not valid for a new volume of that name.
        boolean former =
                !holder.volumes().isEmpty()
                        && holder.issuedMs() <= tables.removedVolumes().removedMs(volume.name());
        return holder.mayUse(volume.name()) && !volume.isPrivate() && !former
                ? rightsOfHost(holder.commonName(), holder.account())
                : null;
    }

    /**
     * The volume as this holder may see it, or null. Users get their own key slot instead of the
     * keyring, which would let them guess the volume's password.
     */
    public @Nullable VolumeRow visible(PeerIdentity holder, VolumeRow volume) {
        if (holder.role() != Role.ADMIN && rightsOf(holder, volume) == null) {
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
        PersonRow person = holder.role() == Role.PERSON ? personOf(holder) : null;
        return holder.role() == Role.ADMIN
                || (person != null
                        && volume.owner() != null
                        && volume.owner().account().equals(person.account()));
    }

    /**
     * Whether the holder may create and delete snapshots of the volume, and see all of its changes.
     */
    public boolean mayManage(PeerIdentity holder, VolumeRow volume) {
        return mayRemove(holder, volume)
                || (rightsOf(holder, volume) instanceof SessionRights rights
                        && !rights.isLimited());
    }

    /**
     * The user whose certificate this is. Returns null if the user is removed or disabled, or the
     * login is no longer valid.
     */
    @Nullable PersonRow personOf(PeerIdentity holder) {
        PersonRow person = rows.person(holder.user());
        boolean valid =
                person != null
                        && person.account().equals(holder.account())
                        && holder.issuedMs() >= person.enabledMs()
                        && !isDisabled(person);
        return valid ? person : null;
    }

    /**
     * The highest role of the user or any of the user's groups, with the user's ids. Returns null
     * if there is no role.
     */
    @Nullable SessionRights rightsOf(PersonRow person, VolumeRow volume) {
        MemberRow member = memberOf(person, volume);
        VolumeRole highest = member == null ? roleOf(person.name(), volume) : member.role();
        IntStream.Builder gids = IntStream.builder().add(person.uid());
        for (String name : person.groups()) {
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
                : new SessionRights(
                        highest,
                        IdRanges.of(person.uid()),
                        IdRanges.of(gids.build().toArray()),
                        person.uid());
    }

    /** Roles have no effect in a private volume. */
    private @Nullable VolumeRole roleOf(String name, VolumeRow volume) {
        return volume.isPrivate() ? null : rows.role(name, volume.name());
    }

    /** The user's membership in a private volume, or null. */
    @Nullable MemberRow memberOf(PersonRow person, VolumeRow volume) {
        MemberRow member = volume.isPrivate() ? rows.member(volume.id(), person.name()) : null;
        return member != null && member.account().equals(person.account()) ? member : null;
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
    @Nullable SessionRights rightsOfHost(String name, String account) {
        HostRow host = rows.host(name);
        if (account.isEmpty()) {
            return host == null ? SessionRights.ROOT : host.rights();
        }
        return host != null && host.account().equals(account) ? host.rights() : null;
    }

    boolean isDisabled(PersonRow person) {
        return revokedUntilMs(PeerIdentity.nameOfPerson(person.name())) >= person.enabledMs();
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
