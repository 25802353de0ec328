package org.keelfs.metadata.people;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.SessionRights;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.GroupRow;
import org.keelfs.schema.PeopleTables;
import org.keelfs.schema.PersonRow;
import org.keelfs.schema.RoleRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.RightsCodec;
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
public final class PeopleLists {
    private static final int PAGE = MessageLimits.PEOPLE_SHOWN_MAX;

    private final Tables tables;
    private final PeopleTables rows;
    private final Accounts accounts;
    private final long nowMs;

    /**
     * @param nowMs milliseconds since 1970
     */
    public PeopleLists(Tables tables, long nowMs) {
        this.tables = tables;
        this.rows = tables.people();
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
                    rows.personsAfter(after, PAGE)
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
                SessionRights rights = accounts.rightsOfHost(name, host.getValue());
                if (rights != null) {
                    status.setRights(RightsCodec.encode(rights));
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
        PersonRow person = rows.person(name);
        return person == null
                ? Optional.ofNullable(rows.group(name)).map(PeopleLists::named)
                : Optional.of(
                        NamedId.newBuilder()
                                .setName(name)
                                .setId(person.uid())
                                .setUser(true)
                                .build());
    }

    WhoAmIReply whoIs(PeerIdentity holder) {
        PersonRow person = accounts.personOf(holder);
        if (person == null) {
            throw new RpcException(RpcStatus.REFUSED, "this login has ended");
        }
        var reply = WhoAmIReply.newBuilder().setUser(status(person));
        for (VolumeRow volume : tables.volumes()) {
            SessionRights rights = accounts.rightsOf(person, volume);
            if (rights != null) {
                reply.addRoles(status(new RoleRow(person.name(), volume.name(), rights.role())));
            }
        }
        return reply.build();
    }

    private UserStatus status(PersonRow person) {
        return UserStatus.newBuilder()
                .setName(person.name())
                .setUid(person.uid())
                .setState(state(person))
                .addAllGroups(person.groups())
                .build();
    }

    private String state(PersonRow person) {
        if (accounts.isDisabled(person)) {
            return "disabled";
        }
        long tokenUntilMs = Objects.requireNonNull(rows.login(person.name())).tokenUntilMs();
        if (tokenUntilMs == 0) {
            return "active";
        }
        return tokenUntilMs > nowMs ? "invited" : "expired";
    }

    private static RoleStatus status(RoleRow row) {
        return RoleStatus.newBuilder()
                .setName(row.name())
                .setVolume(row.volume())
                .setRole(RightsCodec.encode(row.role()))
                .build();
    }

    private static NamedId named(GroupRow row) {
        return NamedId.newBuilder().setName(row.name()).setId(row.gid()).build();
    }
}
