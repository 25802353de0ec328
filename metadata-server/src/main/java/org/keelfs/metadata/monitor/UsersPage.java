package org.keelfs.metadata.monitor;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import org.keelfs.base.Futures;
import org.keelfs.crypto.LoginSecret;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.LoginToken;
import org.keelfs.model.VolumeRole;
import org.keelfs.port.HttpCall;
import org.keelfs.report.CertificateReport;
import org.keelfs.report.UsersReport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.MetadataProto.CertificatesReply;
import org.keelfs.wire.proto.MetadataProto.CertificatesRequest;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleReply;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;

/**
 * The dashboard's calls about users, groups and roles. No password and no key of a volume passes
 * here. Thread-safe.
 */
final class UsersPage {
    /**
     * The actions that the page offers. Password resets and key grants are missing, because they
     * need the key of a volume, which no server has.
     */
    private static final Map<String, PeopleAction> ORDERS =
            Map.of(
                    "user-add",
                    PeopleAction.USER_ADD,
                    "user-disable",
                    PeopleAction.USER_DISABLE,
                    "user-enable",
                    PeopleAction.USER_ENABLE,
                    "user-remove",
                    PeopleAction.USER_REMOVE,
                    "group-add",
                    PeopleAction.GROUP_ADD,
                    "group-remove",
                    PeopleAction.GROUP_REMOVE,
                    "group-join",
                    PeopleAction.GROUP_JOIN,
                    "group-leave",
                    PeopleAction.GROUP_LEAVE,
                    "role-grant",
                    PeopleAction.ROLE_GRANT,
                    "role-revoke",
                    PeopleAction.ROLE_REVOKE);

    private final ObjectMapper json = new ObjectMapper();
    private final OwnCalls calls;

    UsersPage(OwnCalls calls) {
        this.calls = calls;
    }

    void list(HttpCall call) throws IOException {
        var report = new UsersReport(request -> calls.call(Rpcs.LIST_PEOPLE, request));
        call.answer(
                200,
                "application/json",
                json.writeValueAsBytes(
                        Map.of(
                                "users",
                                report.users(),
                                "groups",
                                report.groups(),
                                "roles",
                                report.roles(),
                                "hosts",
                                report.hosts(),
                                "certificates",
                                certificates())));
    }

    /**
     * @param onDone receives a description of the completed action
     */
    void act(HttpCall call, Consumer<String> onDone) throws IOException {
        var token = OneTimeSecret.random();
        try {
            ChangePeopleRequest request = requestOf(json.readTree(call.body()), token);
            ChangePeopleReply reply = calls.call(Rpcs.CHANGE_PEOPLE, request);
            if (reply.getErrno() != 0) {
                throw new IllegalArgumentException(reply.getMessage());
            }
            String done = UsersReport.describe(request);
            onDone.accept(done);
            String text = "Done: " + done + ".";
            if (request.hasToken()) {
                String host =
                        call.header("Host").replaceFirst(":[0-9]+$", "").replaceAll("[\\[\\]]", "");
                text +=
                        " The token for the first login is shown only now: "
                                + LoginToken.of(request.getName(), reply, host, token).encoded();
            }
            call.answer(200, "text/plain; charset=utf-8", text + "\n");
        } catch (CompletionException | IllegalArgumentException e) {
            call.answer(409, "text/plain; charset=utf-8", Futures.cause(e).getMessage() + "\n");
        }
    }

    private List<CertificateReport> certificates() {
        var all = new ArrayList<CertificateReport>();
        CertificatesReply page;
        do {
            var request =
                    CertificatesRequest.newBuilder()
                            .setAfter(all.isEmpty() ? "" : all.getLast().name());
            page = calls.call(Rpcs.CERTIFICATES, request.build());
            page.getCertificatesList().forEach(each -> all.add(CertificateReport.of(each)));
        } while (page.getCertificatesCount() > 0);
        return all;
    }

    private static ChangePeopleRequest requestOf(JsonNode wish, OneTimeSecret token) {
        PeopleAction action = ORDERS.get(wish.path("do").asText());
        if (action == null) {
            throw new IllegalArgumentException("unknown action");
        }
        var request =
                ChangePeopleRequest.newBuilder()
                        .setAction(action)
                        .setName(wish.path("name").asText())
                        .setGroup(wish.path("group").asText())
                        .setVolume(wish.path("volume").asText());
        if (action == PeopleAction.ROLE_GRANT) {
            request.setRole(
                    PrivilegesCodec.encode(
                            VolumeRole.valueOf(
                                    wish.path("role").asText().toUpperCase(Locale.ROOT))));
        }
        if (action == PeopleAction.USER_ADD) {
            request.getTokenBuilder().setProof(ByteString.copyFrom(new LoginSecret(token).proof()));
        }
        return request.build();
    }
}
