package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.util.List;
import org.keelfs.model.SessionRights;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.RightsCodec;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleReply;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;

/** An administrator's orders about people and hosts for a {@link TestServer}. */
final class TestPeople {
    private TestPeople() {}

    static ChangePeopleReply change(RpcClient admin, ChangePeopleRequest.Builder request) {
        return TestServer.call(
                admin, RpcMethod.CHANGE_PEOPLE, request.build(), ChangePeopleReply.parser());
    }

    static ChangePeopleRequest.Builder hostSet(String name, SessionRights rights) {
        return ChangePeopleRequest.newBuilder()
                .setAction(PeopleAction.HOST_SET)
                .setName(name)
                .setRole(RightsCodec.encode(rights.role()))
                .addAllUids(RightsCodec.encode(rights.uids()))
                .addAllGids(RightsCodec.encode(rights.gids()));
    }

    /** A mount of a host with these rights. */
    static TestServer.Mount mount(TestServer server, String name, SessionRights rights)
            throws IOException {
        server.authority().issue(name, Role.CLIENT, List.of());
        assertEquals(
                "",
                change(server.connect("admin", Role.ADMIN), hostSet(name, rights)).getMessage());
        return server.mount(name);
    }
}
