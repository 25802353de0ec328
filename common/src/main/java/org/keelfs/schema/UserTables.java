package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.VolumeRole;

/**
 * The rows of users, groups, roles and hosts. Users and groups share one namespace of names and one
 * of ids.
 */
public interface UserTables {
    @Nullable UserRow user(String name);

    /** Users with a name greater than this, at most {@code limit}. */
    List<UserRow> usersAfter(String name, int limit);

    void putUser(UserRow row);

    /** Deletes a user together with the user's login, roles and key slots. */
    void deleteUser(String name);

    @Nullable LoginRow login(String user);

    void putLogin(String user, LoginRow row);

    @Nullable GroupRow group(String name);

    /** Groups with a name greater than this, at most {@code limit}. */
    List<GroupRow> groupsAfter(String name, int limit);

    void putGroup(GroupRow row);

    /** Deletes a group together with its roles. */
    void deleteGroup(String name);

    /** Returns the user or group that has or had this id, or null if the id was never used. */
    @Nullable String nameOfId(int id);

    void putNameOfId(int id, String name);

    /** The search for an unused id begins here. 0 before the first search. */
    int nextId();

    void putNextId(int id);

    @Nullable VolumeRole role(String name, String volume);

    /** Returns at most {@code limit} roles that sort after this one. */
    List<RoleRow> rolesAfter(String name, String volume, int limit);

    /**
     * @param role null deletes the role
     */
    void putRole(String name, String volume, @Nullable VolumeRole role);

    /** The keyring of a volume for this user, or null. */
    byte @Nullable [] slot(String user, String volume);

    void putSlot(String user, String volume, byte[] keyring);

    void deleteSlots(String user);

    /** A member of the private volume with this number, or null. */
    @Nullable MemberRow member(int volume, String user);

    /** All members of a private volume, by name. */
    List<MemberRow> members(int volume);

    void putMember(int volume, MemberRow row);

    void deleteMember(int volume, String user);

    @Nullable HostRow host(String name);

    /** Hosts with a name greater than this, at most {@code limit}. */
    List<HostRow> hostsAfter(String name, int limit);

    void putHost(HostRow row);

    /** The id of the last request that changed these rows, or null. */
    byte @Nullable [] lastChange();

    void putLastChange(byte[] requestId);
}
