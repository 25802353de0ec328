package org.keelfs.metadata.users;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.join.LoginToken;
import org.keelfs.metadata.transaction.RevokeTransaction;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.GroupRow;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.LoginRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.UserTables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.FirstToken;
import org.keelfs.wire.proto.PeopleProto.KeySlot;

/**
 * The steps of one {@link ChangeUsersTransaction}. Each throws an {@link FsException} to refuse it.
 */
final class UserEdit {
    /**
     * The first automatically assigned id. Such ids lie above those of useradd(8), and below its
     * subordinate ids. An id that was ever assigned or chosen is never reused.
     */
    private static final int FIRST_ID = 70_000;

    /**
     * Maximum number of users. Removing a group and searching for lost permissions both read all
     * users.
     */
    static final int USERS_MAX = 10_000;

    /** A login token is valid for a week, because a new colleague may not start until Monday. */
    private static final long TOKEN_MS = TimeUnit.DAYS.toMillis(7);

    private static final int PROOF_BYTES = 32;

    private final Tables tables;
    private final UserTables rows;
    private final Accounts accounts;
    private final ChangePeopleRequest request;
    private final String name;
    private final long nowMs;

    UserEdit(Tables tables, ChangePeopleRequest request, long nowMs) {
        this.tables = tables;
        this.rows = tables.users();
        this.accounts = new Accounts(tables);
        this.request = request;
        this.name = request.getName();
        this.nowMs = nowMs;
    }

    // ---- users ----

    void addUser(String account) {
        if (rows.usersAfter("", USERS_MAX).size() == USERS_MAX) {
            throw new FsException(Errno.ENOSPC, "there are " + USERS_MAX + " users already");
        }
        rows.putUser(new UserRow(name, takeNameAndId(), account, afterRevocation(), List.of()));
        putToken();
        grantKeys();
    }

    void disableUser() {
        long _ = revoke(user());
    }

    void enableUser() {
        UserRow user = user();
        if (accounts.isDisabled(user)) {
            rows.putUser(user.withEnabledMs(afterRevocation()));
        }
    }

    /**
     * Resets a user's password, and revokes the user's logins. The wallet is lost with the
     * password, but its recovery copies and the user's slots of private volumes are kept. A
     * disabled user stays disabled.
     */
    void resetPassword() {
        UserRow user = user();
        if (!accounts.isDisabled(user)) {
            rows.putUser(user.withEnabledMs(revoke(user) + 1));
        }
        rows.deleteSlots(name);
        putToken();
        grantKeys();
    }

    /**
     * Removes a user. Refused for the owner of a private volume, because the wallet is deleted too
     * and may hold the volume's only key.
     */
    void removeUser() {
        List<VolumeRow> owned = new Members(tables).ownedBy(user().account());
        if (!owned.isEmpty()) {
            throw new FsException(
                    Errno.EBUSY,
                    "'%s' owns the private volume '%s': remove it first, or disable the user"
                            .formatted(name, owned.getFirst().name()));
        }
        long _ = revoke(user());
        rows.deleteUser(name);
    }

    /**
     * Revokes the user's certificates, and returns the issue time up to which they are revoked.
     * That may be later than now, because an earlier leader's clock may have been ahead.
     */
    private long revoke(UserRow user) {
        LoginRow login = Objects.requireNonNull(rows.login(name));
        long untilMs = Math.max(nowMs, Math.max(user.enabledMs(), login.issuedMs()));
        var _ = new RevokeTransaction(PeerIdentity.nameOfUser(name), untilMs).apply(tables);
        return untilMs;
    }

    private long afterRevocation() {
        return Math.max(nowMs, accounts.revokedUntilMs(PeerIdentity.nameOfUser(name)) + 1);
    }

    private void putToken() {
        FirstToken token = request.getToken();
        if (token.getProof().size() != PROOF_BYTES) {
            throw new FsException(Errno.EINVAL, "the token is missing");
        }
        LoginRow last = rows.login(name);
        rows.putLogin(
                name,
                new LoginRow(
                        Accounts.hashOf(token.getProof()),
                        token.getWallet().toByteArray(),
                        nowMs + TOKEN_MS,
                        0,
                        last == null ? new LinkedHashMap<>() : last.copies()));
    }

    void grantKeys() {
        var _ = user();
        for (KeySlot slot : request.getSlotsList()) {
            requireVolume(slot.getVolume());
            rows.putSlot(name, slot.getVolume(), slot.getKeyring().toByteArray());
            if (request.hasRole()) {
                putRole(slot.getVolume(), role());
            }
        }
    }

    private UserRow user() {
        UserRow user = rows.user(name);
        if (user == null) {
            throw new FsException(Errno.ENOENT, "there is no user '" + name + "'");
        }
        return user;
    }

    private int takeNameAndId() {
        if (!name.matches(LoginToken.NAMES)) {
            throw new FsException(
                    Errno.EINVAL,
                    "a name has up to 32 lower-case letters, digits, '.', '-' or '_', and begins with a letter");
        }
        if (rows.user(name) != null || rows.group(name) != null) {
            throw new FsException(
                    Errno.EEXIST, "a user or group has the name '" + name + "' already");
        }
        int id = request.hasId() ? chosenId() : drawnId();
        rows.putNameOfId(id, name);
        return id;
    }

    private int chosenId() {
        int id = request.getId();
        String text = Integer.toUnsignedString(id);
        if (id == 0 || id == -1 || id == SessionPrivileges.NOBODY) {
            throw new FsException(Errno.EINVAL, "the id " + text + " is reserved");
        }
        String earlier = rows.nameOfId(id);
        if (earlier != null) {
            throw new FsException(
                    Errno.EEXIST,
                    "the id %s was given to '%s', who may still own files"
                            .formatted(text, earlier));
        }
        return id;
    }

    private int drawnId() {
        int id = Math.max(FIRST_ID, rows.nextId());
        while (rows.nameOfId(id) != null) {
            id++;
        }
        rows.putNextId(id + 1);
        return id;
    }

    // ---- groups ----

    void addGroup() {
        rows.putGroup(new GroupRow(name, takeNameAndId()));
    }

    void removeGroup() {
        requireGroup(name);
        for (UserRow user : rows.usersAfter("", USERS_MAX)) {
            if (user.groups().contains(name)) {
                throw new FsException(
                        Errno.EBUSY,
                        "'%s' is still in the group '%s'".formatted(user.name(), name));
            }
        }
        rows.deleteGroup(name);
    }

    void joinGroup() {
        requireGroup(request.getGroup());
        UserRow user = user();
        var groups = new TreeSet<>(user.groups());
        groups.add(request.getGroup());
        if (groups.size() > MessageLimits.USER_GROUPS_MAX) {
            throw new FsException(
                    Errno.ENOSPC,
                    "'%s' is in %d groups already".formatted(name, MessageLimits.USER_GROUPS_MAX));
        }
        rows.putUser(user.withGroups(List.copyOf(groups)));
    }

    void leaveGroup() {
        requireGroup(request.getGroup());
        UserRow user = user();
        var groups = new ArrayList<>(user.groups());
        if (!groups.remove(request.getGroup())) {
            throw new FsException(
                    Errno.ENOENT,
                    "'%s' is not in the group '%s'".formatted(name, request.getGroup()));
        }
        Reduction.GROUPS.record(tables, name, nowMs);
        rows.putUser(user.withGroups(groups));
    }

    private void requireGroup(String group) {
        if (rows.group(group) == null) {
            throw new FsException(Errno.ENOENT, "there is no group '" + group + "'");
        }
    }

    // ---- roles and hosts ----

    void grantRole() {
        requireUserOrGroup();
        requireVolume(request.getVolume());
        putRole(request.getVolume(), role());
    }

    private void putRole(String volume, @Nullable VolumeRole role) {
        if (rows.role(name, volume) instanceof VolumeRole last
                && (role == null || role.compareTo(last) < 0)) {
            Reduction.ROLES.record(tables, name, nowMs);
        }
        rows.putRole(name, volume, role);
    }

    void revokeRole() {
        requireUserOrGroup();
        if (rows.role(name, request.getVolume()) == null) {
            throw new FsException(
                    Errno.ENOENT,
                    "'%s' has no role of its own in the volume '%s'; `keelfs role list` shows the roles"
                            .formatted(name, request.getVolume()));
        }
        putRole(request.getVolume(), null);
    }

    /**
     * @param connectedAccount the account of a session of this host, or null if it has no session
     */
    void setHost(@Nullable String connectedAccount) {
        CertificateRow certificate = tables.authority().certificate(name);
        HostRow last = rows.host(name);
        String account = connectedAccount;
        if (certificate != null) {
            account = UserLists.isOfHost(certificate) ? certificate.account() : null;
        } else if (account == null && last != null) {
            account = last.account();
        }
        if (account == null) {
            throw new FsException(
                    Errno.ENOENT,
                    "there is no host '%s'; `keelfs host list` shows them".formatted(name));
        }
        SessionPrivileges next =
                ChangeUsersTransaction.hostPrivileges(
                        role(),
                        PrivilegesCodec.decode(request.getUidsList()),
                        PrivilegesCodec.decode(request.getGidsList()));
        if (!next.includes(last == null ? SessionPrivileges.ROOT : last.privileges())) {
            Reduction.HOST.record(tables, name, nowMs);
        }
        rows.putHost(new HostRow(name, account, next));
    }

    private VolumeRole role() {
        return PrivilegesCodec.decode(request.getRole());
    }

    private void requireUserOrGroup() {
        if (rows.user(name) == null && rows.group(name) == null) {
            throw new FsException(Errno.ENOENT, "there is no user or group '" + name + "'");
        }
    }

    private void requireVolume(String volume) {
        VolumeRow found =
                tables.volumes().stream()
                        .filter(row -> row.name().equals(volume))
                        .findAny()
                        .orElseThrow(
                                () ->
                                        new FsException(
                                                Errno.ENOENT,
                                                "there is no volume '" + volume + "'"));
        if (found.isPrivate()) {
            throw new FsException(
                    Errno.EPERM, "'" + volume + "' is private: only its owner shares it");
        }
    }
}
