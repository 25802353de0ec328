package org.keelfs.cli.cluster;

import java.io.IOException;
import java.util.List;
import org.keelfs.cli.host.JoinClient;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.JoinToken;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/** Makes the tokens with which hosts and mirrors join a cluster. Stateless. */
public final class Invitations {
    private Invitations() {}

    /** Registers an invitation whose proof is that of this secret, and returns its token. */
    public static JoinToken register(
            AdminConnection server,
            AdminConfig admin,
            InviteRequest.Builder request,
            OneTimeSecret secret)
            throws IOException, InterruptedException {
        List<MetadataMember> members =
                server.callOrThrow(Rpcs.INVITE, request.build()).getMembersList();
        if (members.size() == 1 && server.view().getGroup().isEmpty()) {
            // A single server may listen on all addresses.
            members =
                    members.stream()
                            .map(each -> each.toBuilder().setHost(server.host()).build())
                            .toList();
        }
        String authority = PeerIdentity.fingerprintOf(TlsIdentity.readCertificate(admin.ca()));
        return new JoinToken(
                members.stream().map(JoinClient::joinPortOf).toList(), authority, secret);
    }
}
