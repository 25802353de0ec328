package org.keelfs.metadata.users;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.GroupRow;
import org.keelfs.schema.RoleRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.UserTables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.MetadataProto.RoleValue;
import org.keelfs.wire.proto.PeopleProto.HostStatus;
import org.keelfs.wire.proto.PeopleProto.ListPeopleReply;
import org.keelfs.wire.proto.PeopleProto.ListPeopleRequest;
import org.keelfs.wire.proto.PeopleProto.NamedId;
import org.keelfs.wire.proto.PeopleProto.ResolveNamesReply;
import org.keelfs.wire.proto.PeopleProto.ResolveNamesRequest;
import org.keelfs.wire.proto.PeopleProto.RoleStatus;
import org.keelfs.wire.proto.PeopleProto.UserStatus;
import org.keelfs.wire.proto.PeopleProto.WhoAmIReply;

/**
 * Builds the replies to queries about users, groups, roles and hosts. Valid during one read of the
 * tables.
 */
public final class UserLists {
    private static final int PAGE = MessageLimits.USERS_SHOWN_MAX;

    private final Tables tables;
    private final UserTables rows;
    private final Accounts accounts;
    private final long nowMs;

    /**
     * @param nowMs milliseconds since 1970
     */
    public UserLists(Tables tables, long nowMs) {
        this.tables = tables;
        this.rows = tables.users();
        this.accounts = new Accounts(tables);
        this.nowMs = nowMs;
    }

    static boolean isOfHost(CertificateRow certificate) {
        return certificate.role().equalsIgnoreCase(Role.CLIENT.name());
    }

    /**
     * @param connected holders of the certificates of sessions
     */
    ListPeopleReply page(ListPeopleRequest request, List<PeerIdentity> connected) {
        String after = request.getAfter();
        var page = ListPeopleReply.newBuilder();
        switch (request.getList()) {
            case LIST_USERS ->
                    rows.usersAfter(after, PAGE)
                            .forEach(row -> page.addUsers(status(row)).setNext(row.name()));
            case LIST_GROUPS ->
                    rows.groupsAfter(after, PAGE)
                            .forEach(row -> page.addGroups(named(row)).setNext(row.name()));
            case LIST_ROLES -> {
                int end = after.indexOf('/');
                for (RoleRow row :
                        rows.rolesAfter(
                                after.substring(0, Math.max(0, end)),
                                after.substring(end + 1),
                                PAGE)) {
                    page.addRoles(status(row)).setNext(row.name() + "/" + row.volume());
                }
            }
            case LIST_HOSTS -> {
                return hosts(after, connected);
            }
            case UNRECOGNIZED -> throw new FsException(Errno.EINVAL, "nothing asked");
        }
        return page.build();
    }

    /** The first page of hosts with the role root, whose permissions the servers do not check. */
    public List<String> rootHosts(List<PeerIdentity> connected) {
        List<String> names = new ArrayList<>();
        String after = "";
        do {
            ListPeopleReply page = hosts(after, connected);
            page.getHostsList().stream()
                    .filter(host -> host.getRights().getRole() == RoleValue.ROLE_ROOT)
                    .forEach(host -> names.add(host.getName()));
            after = page.getNext();
        } while (!after.isEmpty() && names.size() < PAGE);
        return names.stream().limit(PAGE).toList();
    }

    /**
     * Lists a page of hosts, omitting revoked ones. A certificate that was issued on another host
     * is known only from its session or its row of permissions.
     */
    private ListPeopleReply hosts(String after, List<PeerIdentity> connected) {
        var accountOf = new TreeMap<String, String>();
        rows.hostsAfter(after, PAGE).forEach(row -> accountOf.put(row.name(), row.account()));
        connected.stream()
                .filter(holder -> holder.role() == Role.CLIENT)
                .forEach(holder -> accountOf.put(holder.commonName(), holder.account()));
        tables.authority()
                .certificatesAfter(after, PAGE)
                .forEach(row -> accountOf.put(row.name(), row.account()));
        var page = ListPeopleReply.newBuilder();
        for (var host : accountOf.tailMap(after, false).entrySet().stream().limit(PAGE).toList()) {
            String name = host.getKey();
            page.setNext(name);
            CertificateRow certificate = tables.authority().certificate(name);
            if (certificate == null
                    || (isOfHost(certificate)
                            && certificate.issuedMs() > accounts.revokedUntilMs(name))) {
                HostStatus.Builder status = page.addHostsBuilder().setName(name);
                SessionPrivileges privileges = accounts.privilegesOfHost(name, host.getValue());
                if (privileges != null) {
                    status.setRights(PrivilegesCodec.encode(privileges));
                }
            }
        }
        return page.build();
    }

    ResolveNamesReply resolve(ResolveNamesRequest request) {
        var reply = ResolveNamesReply.newBuilder();
        request.getNamesList().forEach(name -> find(name).ifPresent(reply::addFound));
        for (int id : request.getIdsList()) {
            // The name may be that of another user by now.
            Optional.ofNullable(rows.nameOfId(id))
                    .flatMap(this::find)
                    .filter(found -> found.getId() == id)
                    .ifPresent(reply::addFound);
        }
        return reply.build();
    }

    private Optional<NamedId> find(String name) {
        UserRow user = rows.user(name);
        return user == null
                ? Optional.ofNullable(rows.group(name)).map(UserLists::named)
                : Optional.of(
                        NamedId.newBuilder().setName(name).setId(user.uid()).setUser(true).build());
    }

    WhoAmIReply whoIs(PeerIdentity holder) {
        UserRow user = accounts.userRowOf(holder);
        if (user == null) {
            throw new RpcException(RpcStatus.REFUSED, "this login has ended");
        }
        var reply = WhoAmIReply.newBuilder().setUser(status(user));
        for (VolumeRow volume : tables.volumes()) {
            SessionPrivileges privileges = accounts.privilegesOf(user, volume);
            if (privileges != null) {
                reply.addRoles(status(new RoleRow(user.name(), volume.name(), privileges.role())));
            }
        }
        return reply.build();
    }

    private UserStatus status(UserRow user) {
        return UserStatus.newBuilder()
                .setName(user.name())
                .setUid(user.uid())
                .setState(state(user))
                .addAllGroups(user.groups())
                .build();
    }

    private String state(UserRow user) {
        if (accounts.isDisabled(user)) {
            return "disabled";
        }
        long tokenUntilMs = Objects.requireNonNull(rows.login(user.name())).tokenUntilMs();
        if (tokenUntilMs == 0) {
            return "active";
        }
        return tokenUntilMs > nowMs ? "invited" : "expired";
    }

    private static RoleStatus status(RoleRow row) {
        return RoleStatus.newBuilder()
                .setName(row.name())
                .setVolume(row.volume())
                .setRole(PrivilegesCodec.encode(row.role()))
                .build();
    }

    private static NamedId named(GroupRow row) {
        return NamedId.newBuilder().setName(row.name()).setId(row.gid()).build();
    }
}
