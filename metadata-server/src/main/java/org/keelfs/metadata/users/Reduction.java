package org.keelfs.metadata.users;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.schema.Counter;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.MemberRow;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.UserTables;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.MessageLimits;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The kinds of lost permission that a restore must not undo. Each loss leaves a {@link
 * RevocationRow}, which the storage nodes keep too. The row does not say what was lost, so that a
 * name needs only one. If a restored database lacks it, the name loses all permissions of its kind.
 */
public enum Reduction {
    /** A user or a group has lost a role, or has got a lower one. */
    ROLES,
    /** A user has left a group. */
    GROUPS,
    /** A host has lost a role or an id. */
    HOST,
    /** A member of a private volume has become a reader. The name is the volume's revocation. */
    MEMBERS;

    private static final Logger LOG = LoggerFactory.getLogger(Reduction.class);

    /** The least that a host can be left with: it reads as the user nobody. */
    private static final SessionPrivileges NO_IDS =
            new SessionPrivileges(VolumeRole.READER, IdRanges.NONE, IdRanges.NONE, null);

    private String prefix() {
        return RevocationRow.OF_REDUCTIONS + name().toLowerCase(Locale.ROOT) + ":";
    }

    /** The name of the row. Long names that begin alike share one. */
    private String rowOf(String name) {
        String whole = prefix() + name;
        return whole.substring(0, Math.min(whole.length(), MessageLimits.CERTIFICATE_NAME_MAX));
    }

    /** Records a loss. Reductions leave a quarter of the table to revoked certificates. */
    void record(Tables tables, String name, long nowMs) {
        long lastMs = new Accounts(tables).revokedUntilMs(rowOf(name));
        FsException.require(
                lastMs >= 0 || tables.revocations().size() < MessageLimits.REVOCATIONS_MAX / 4 * 3,
                Errno.ENOSPC,
                "too many names have lost permissions: end all access of this one instead");
        tables.putRevocation(new RevocationRow(rowOf(name), Math.max(nowMs, lastMs + 1)));
        // Any change of this value makes the nodes fetch the list.
        tables.addTo(Counter.REVOKED_MS, 1);
    }

    /** Takes away the permissions that may have been lost with a row that the tables lacked. */
    public static void repeat(Tables tables, RevocationRow row) {
        for (Reduction kind : values()) {
            if (row.name().startsWith(kind.prefix())) {
                String name = row.name().substring(kind.prefix().length());
                LOG.warn(
                        "'{}' lost a permission after the restored copy was made. Set its {} again",
                        name,
                        kind == GROUPS ? "groups" : "roles");
                kind.takeAll(tables, name);
            }
        }
    }

    private void takeAll(Tables tables, String name) {
        UserTables users = tables.users();
        switch (this) {
            case ROLES ->
                    tables.volumes().forEach(volume -> users.putRole(name, volume.name(), null));
            case GROUPS -> {
                if (users.user(name) instanceof UserRow user) {
                    users.putUser(user.withGroups(List.of()));
                }
            }
            case HOST -> restrictHosts(tables, name);
            case MEMBERS -> tables.volumes().forEach(volume -> demoteMembers(users, volume, name));
        }
    }

    private void restrictHosts(Tables tables, String name) {
        Map<String, String> accounts = new TreeMap<>(Map.of(name, ""));
        tables.authority().certificatesAfter("", Integer.MAX_VALUE).stream()
                .filter(UserLists::isOfHost)
                .forEach(row -> accounts.put(row.name(), ""));
        tables.users()
                .hostsAfter("", Integer.MAX_VALUE)
                .forEach(row -> accounts.put(row.name(), row.account()));
        accounts.forEach(
                (host, account) -> {
                    if (rowOf(host).equals(rowOf(name))) {
                        tables.users().putHost(new HostRow(host, account, NO_IDS));
                    }
                });
    }

    private static void demoteMembers(UserTables users, VolumeRow volume, String revocation) {
        if (volume.owner() instanceof VolumeOwner owner && owner.revocation().equals(revocation)) {
            for (MemberRow member : users.members(volume.id())) {
                if (!member.user().equals(owner.user())) {
                    users.putMember(
                            volume.id(),
                            new MemberRow(
                                    member.user(),
                                    member.account(),
                                    VolumeRole.READER,
                                    member.slot(),
                                    member.offer()));
                }
            }
        }
    }
}
