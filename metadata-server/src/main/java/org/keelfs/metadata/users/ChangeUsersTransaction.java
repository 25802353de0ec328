package org.keelfs.metadata.users;

import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.IdRanges;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;

/**
 * Carries out an administrator's request to change users, groups, roles or hosts.
 *
 * @param account the account for a new user, or that of the connected host of this name; otherwise
 *     null
 * @param nowMs milliseconds since 1970
 */
public record ChangeUsersTransaction(
        ChangePeopleRequest request, @Nullable String account, long nowMs)
        implements Transaction<Boolean> {
    /** The permissions of a host. Throws EINVAL unless its role and its ids are consistent. */
    public static SessionPrivileges hostPrivileges(VolumeRole role, IdRanges uids, IdRanges gids) {
        if (role == VolumeRole.ROOT) {
            if (!uids.equals(IdRanges.NONE) || !gids.equals(IdRanges.NONE)) {
                throw new FsException(
                        Errno.EINVAL,
                        "the role root speaks for all users: it takes no uids or gids");
            }
        } else if (uids.equals(IdRanges.NONE)) {
            throw new FsException(Errno.EINVAL, "a reader or writer needs uids");
        } else if (uids.contains(0) || gids.contains(0)) {
            throw new FsException(Errno.EINVAL, "only the role root speaks for uid 0 or gid 0");
        }
        return new SessionPrivileges(role, uids, gids, null);
    }

    @Override
    public Boolean apply(Tables tables) {
        byte[] id = request.getRequestId().toByteArray();
        if (id.length > 0 && Arrays.equals(id, tables.users().lastChange())) {
            return false;
        }
        var edit = new UserEdit(tables, request, nowMs);
        switch (request.getAction()) {
            case USER_ADD -> edit.addUser(Objects.requireNonNull(account));
            case USER_DISABLE -> edit.disableUser();
            case USER_ENABLE -> edit.enableUser();
            case USER_PASSWD -> edit.resetPassword();
            case USER_REMOVE -> edit.removeUser();
            case GROUP_ADD -> edit.addGroup();
            case GROUP_REMOVE -> edit.removeGroup();
            case GROUP_JOIN -> edit.joinGroup();
            case GROUP_LEAVE -> edit.leaveGroup();
            case ROLE_GRANT -> edit.grantRole();
            case ROLE_REVOKE -> edit.revokeRole();
            case VOLUME_GRANT -> edit.grantKeys();
            case HOST_SET -> edit.setHost(account);
            case NO_ACTION, UNRECOGNIZED -> throw new FsException(Errno.EINVAL, "nothing asked");
        }
        tables.users().putLastChange(id);
        return true;
    }
}
