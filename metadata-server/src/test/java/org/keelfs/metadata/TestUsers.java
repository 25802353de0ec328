package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.JoinConnection;
import org.keelfs.join.JoinToken;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.LoginRequest;
import org.keelfs.wire.proto.MetadataProto.RoleValue;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleReply;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.FirstToken;
import org.keelfs.wire.proto.PeopleProto.KeySlot;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;

/** An administrator's orders about people and hosts for a {@link TestServer}. */
final class TestUsers {
    private TestUsers() {}

    static ChangePeopleReply change(RpcClient admin, ChangePeopleRequest.Builder request) {
        return TestServer.call(
                admin, Rpcs.CHANGE_PEOPLE, request.build(), ChangePeopleReply.parser());
    }

    static ChangePeopleRequest.Builder hostSet(String name, SessionPrivileges privileges) {
        return ChangePeopleRequest.newBuilder()
                .setAction(PeopleAction.HOST_SET)
                .setName(name)
                .setRole(PrivilegesCodec.encode(privileges.role()))
                .addAllUids(PrivilegesCodec.encode(privileges.uids()))
                .addAllGids(PrivilegesCodec.encode(privileges.gids()));
    }

    /** A mount of a host with these rights. */
    static TestServer.Mount mount(TestServer server, String name, SessionPrivileges privileges)
            throws IOException {
        server.authority().issue(name, Role.CLIENT, List.of());
        assertEquals(
                "",
                change(server.connect("admin", Role.ADMIN), hostSet(name, privileges))
                        .getMessage());
        return server.mount(name);
    }

    /** Restarts the server with a join port, and returns the port. */
    static int openJoinPort(TestServer server) throws IOException {
        int port = TestPorts.next();
        server.changed.put("join-port", Integer.toString(port));
        server.restart();
        return port;
    }

    /** Adds the user alice to the group staff, and returns the certificate of her login. */
    static TlsIdentity member(TestServer server, int joinPort, int uid, int gid) throws Exception {
        RpcClient admin = server.connect("admin", Role.ADMIN);
        ByteString token = ByteString.copyFrom(OneTimeSecret.random().proof());
        var slot = KeySlot.newBuilder().setVolume("main").setKeyring(token);
        for (var order :
                List.of(
                        ChangePeopleRequest.newBuilder()
                                .setAction(PeopleAction.USER_ADD)
                                .setName("alice")
                                .setId(uid)
                                .setToken(FirstToken.newBuilder().setProof(token))
                                .setRole(RoleValue.ROLE_READER)
                                .addSlots(slot),
                        ChangePeopleRequest.newBuilder()
                                .setAction(PeopleAction.GROUP_ADD)
                                .setName("staff")
                                .setId(gid),
                        ChangePeopleRequest.newBuilder()
                                .setAction(PeopleAction.GROUP_JOIN)
                                .setName("alice")
                                .setGroup("staff"))) {
            assertEquals("", change(admin, order).getMessage());
        }
        var address = InetSocketAddress.createUnresolved("127.0.0.1", joinPort);
        var authority = server.authority().certificate();
        KeyRequest key = KeyRequest.create();
        try (var connection =
                JoinConnection.connect(
                        address,
                        new JoinToken(
                                List.of(address),
                                PeerIdentity.fingerprintOf(authority),
                                OneTimeSecret.random()),
                        10_000)) {
            var login =
                    LoginRequest.newBuilder()
                            .setName("alice")
                            .setNewProof(ByteString.copyFrom(OneTimeSecret.random().proof()));
            connection.send(
                    JoinRequest.newBuilder()
                            .setProof(token)
                            .setLogin(login)
                            .setClientKey(ByteString.copyFrom(key.encoded()))
                            .build());
            byte[] certificate =
                    connection.receive(JoinReply.parser()).getClientCertificate().toByteArray();
            return new TlsIdentity(authority, TlsIdentity.certificateOf(certificate), key.key());
        }
    }

    /** Gives alice a role in the volume "main". */
    static void grant(TestServer server, VolumeRole role) throws IOException {
        var order =
                ChangePeopleRequest.newBuilder()
                        .setAction(PeopleAction.ROLE_GRANT)
                        .setName("alice")
                        .setVolume("main")
                        .setRole(PrivilegesCodec.encode(role));
        assertEquals("", change(server.connect("admin", Role.ADMIN), order).getMessage());
    }
}
