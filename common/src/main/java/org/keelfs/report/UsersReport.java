package org.keelfs.report;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.HostStatus;
import org.keelfs.wire.proto.PeopleProto.ListPeopleReply;
import org.keelfs.wire.proto.PeopleProto.ListPeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleList;
import org.keelfs.wire.proto.PeopleProto.RoleStatus;
import org.keelfs.wire.proto.PeopleProto.UserStatus;

/**
 * Lists users, groups, roles and hosts for the command line and the dashboard. Existing field names
 * must not change, but new fields may be added.
 *
 * @param server sends a LIST_PEOPLE request and returns the reply
 */
public record UsersReport(Function<ListPeopleRequest, ListPeopleReply> server) {
    /**
     * @param state invited, expired (the user's token has expired), active or disabled
     */
    public record ListedUser(String name, long uid, String state, List<String> groups) {
        /** Converts a user from its wire representation. */
        public static ListedUser of(UserStatus user) {
            return new ListedUser(
                    user.getName(),
                    Integer.toUnsignedLong(user.getUid()),
                    user.getState(),
                    List.copyOf(user.getGroupsList()));
        }
    }

    /** A group that is not the primary group of a user. */
    public record ListedGroup(String name, long gid, List<String> members) {}

    /**
     * @param name of a user or a group
     */
    public record ListedRole(String name, String volume, String role) {
        /** Converts a role from its wire representation. */
        public static ListedRole of(RoleStatus role) {
            return new ListedRole(
                    role.getName(), role.getVolume(), word(PrivilegesCodec.decode(role.getRole())));
        }
    }

    /**
     * @param role reader, writer or root; none if the host's permissions were lost in a restore
     */
    public record ListedHost(String name, String role, String uids, String gids) {}

    /** Describes the request in the terms of the command line, leaving out its secrets. */
    public static String describe(ChangePeopleRequest request) {
        var words = new ArrayList<String>();
        words.add(request.getAction().name().toLowerCase(Locale.ROOT).replace('_', ' '));
        words.addAll(List.of(request.getGroup(), request.getName(), request.getVolume()));
        request.getSlotsList().forEach(slot -> words.add(slot.getVolume()));
        if (request.hasRole()) {
            words.add(PrivilegesCodec.decode(request.getRole()).name().toLowerCase(Locale.ROOT));
        }
        if (request.getUidsCount() > 0) {
            words.add("uids " + PrivilegesCodec.decode(request.getUidsList()));
        }
        if (request.getGidsCount() > 0) {
            words.add("gids " + PrivilegesCodec.decode(request.getGidsList()));
        }
        words.removeIf(String::isEmpty);
        return String.join(" ", words);
    }

    public List<ListedUser> users() {
        return all(PeopleList.LIST_USERS, ListPeopleReply::getUsersList)
                .map(ListedUser::of)
                .toList();
    }

    public List<ListedGroup> groups() {
        Map<String, List<String>> members = new HashMap<>();
        for (ListedUser user : users()) {
            user.groups()
                    .forEach(
                            group ->
                                    members.computeIfAbsent(group, _ -> new ArrayList<>())
                                            .add(user.name()));
        }
        return all(PeopleList.LIST_GROUPS, ListPeopleReply::getGroupsList)
                .map(
                        group ->
                                new ListedGroup(
                                        group.getName(),
                                        Integer.toUnsignedLong(group.getId()),
                                        members.getOrDefault(group.getName(), List.of())))
                .toList();
    }

    public List<ListedRole> roles() {
        return all(PeopleList.LIST_ROLES, ListPeopleReply::getRolesList)
                .map(ListedRole::of)
                .toList();
    }

    public List<ListedHost> hosts() {
        return all(PeopleList.LIST_HOSTS, ListPeopleReply::getHostsList)
                .map(UsersReport::host)
                .toList();
    }

    private static ListedHost host(HostStatus host) {
        SessionPrivileges privileges = PrivilegesCodec.decode(host.getRights());
        return new ListedHost(
                host.getName(),
                host.hasRights() ? word(privileges.role()) : "none",
                privileges.uids().toString(),
                privileges.gids().toString());
    }

    private static String word(VolumeRole role) {
        return role.name().toLowerCase(Locale.ROOT);
    }

    private <T> Stream<T> all(PeopleList list, Function<ListPeopleReply, List<T>> entries) {
        List<T> all = new ArrayList<>();
        String after = "";
        do {
            ListPeopleReply page =
                    server.apply(
                            ListPeopleRequest.newBuilder().setList(list).setAfter(after).build());
            all.addAll(entries.apply(page));
            after = page.getNext();
        } while (!after.isEmpty());
        return all.stream();
    }
}
