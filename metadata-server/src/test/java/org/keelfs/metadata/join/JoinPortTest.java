package org.keelfs.metadata.join;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Clock;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.JoinConnection;
import org.keelfs.join.JoinToken;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;

/** Hosts that join over real connections. */
final class JoinPortTest {
    private static final int TIMEOUT_MS = 10_000;
    private static final int METADATA_PORT = 7440;

    private static final PeerIdentity ADMIN =
            new PeerIdentity(Role.ADMIN, "admin", "", 0, Set.of());

    @TempDir Path directory;

    private final Set<String> revoked = ConcurrentHashMap.newKeySet();
    private CertificateAuthority authority;
    private JoinService service;
    private JoinPort port;
    private int number;

    @BeforeEach
    void listen() throws IOException {
        authority = CertificateAuthority.create(directory, "prod");
        TlsIdentity identity = authority.issue("metadata1", Role.METADATA, List.of());
        service =
                new JoinService(
                        authority,
                        () -> Set.of("a-node2"),
                        holder -> revoked.contains(holder.commonName()),
                        Clock.SYSTEM,
                        METADATA_PORT);
        port =
                new JoinPort(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        service,
                        () -> identity,
                        Executors.newVirtualThreadPerTaskExecutor());
        number = port.port();
    }

    @AfterEach
    void close() throws IOException {
        port.close();
    }

    private OneTimeSecret invited(boolean onlyClient) {
        return invited(!onlyClient, List.of("main"));
    }

    private OneTimeSecret invited(boolean nodes, List<String> volumes) {
        OneTimeSecret secret = OneTimeSecret.random();
        var request =
                InviteRequest.newBuilder()
                        .setProof(ByteString.copyFrom(secret.proof()))
                        .setMinutes(1)
                        .setNodes(nodes)
                        .addAllVolumes(volumes);
        assertEquals(number, service.invite(request.build(), ADMIN, number).getPort());
        return secret;
    }

    private JoinReply join(OneTimeSecret secret, int nodes) throws IOException {
        var request = JoinRequest.newBuilder();
        for (int i = 0; i < nodes; i++) {
            request.addNodeKeys(ByteString.copyFrom(KeyRequest.create().encoded()));
        }
        request.setClientKey(ByteString.copyFrom(KeyRequest.create().encoded()));
        return send(secret, request);
    }

    private JoinReply joinAgain(OneTimeSecret secret, TlsIdentity expired) throws Exception {
        var encoded = ByteString.copyFrom(expired.certificate().getEncoded());
        return send(secret, JoinRequest.newBuilder().addExpired(encoded));
    }

    private JoinReply send(OneTimeSecret secret, JoinRequest.Builder request) throws IOException {
        request.setProof(ByteString.copyFrom(secret.proof())).setHostname("a");
        String fingerprint = PeerIdentity.fingerprintOf(authority.certificate());
        var token = new JoinToken("127.0.0.1", number, fingerprint, secret);
        try (var connection = JoinConnection.connect(token, TIMEOUT_MS)) {
            connection.send(request.build());
            return connection.receive(JoinReply.parser());
        }
    }

    private static PeerIdentity identity(ByteString certificate) throws Exception {
        return PeerIdentity.of(TlsIdentity.certificateOf(certificate.toByteArray()));
    }

    @Test
    void anInvitationBringsCertificatesOnce() throws Exception {
        OneTimeSecret secret = invited(false);
        JoinReply reply = join(secret, 2);
        assertEquals("", reply.getRefused());
        assertEquals("a-node1", identity(reply.getNodeCertificates(0)).commonName());
        // The cluster has an a-node2 already.
        assertEquals("a-node3", identity(reply.getNodeCertificates(1)).commonName());
        assertEquals(Role.NODE, identity(reply.getNodeCertificates(1)).role());
        assertEquals(Role.CLIENT, identity(reply.getClientCertificate()).role());
        assertEquals(METADATA_PORT, reply.getMetadataPort());
        assertTrue(join(secret, 1).getRefused().contains("was used"));
    }

    @Test
    void nobodyJoinsWithoutAnInvitation() throws IOException {
        assertTrue(join(OneTimeSecret.random(), 1).getRefused().contains("was used"));
        assertTrue(join(invited(true), 1).getRefused().contains("clients only"));
        assertEquals("", join(invited(true), 0).getRefused());
    }

    @Test
    void aTokenForStorageNodesBringsNoClient() throws IOException {
        assertTrue(join(invited(true, List.of()), 1).getRefused().contains("storage nodes only"));
    }

    @Test
    void theTokensOfARevokedAdministratorAreWorthless() throws IOException {
        OneTimeSecret secret = invited(false);
        revoked.add("admin");
        assertEquals(0, join(secret, 1).getNodeCertificatesCount());
    }

    private TlsIdentity expired(String name, Role role) throws IOException {
        Instant end = Instant.now().minus(Duration.ofDays(1));
        return authority.issue(name, role, List.of(), List.of(), end.minusSeconds(60), end);
    }

    @Test
    void aTokenRenewsAnExpiredCertificateOfItsRoleUnlessThatIsRevoked() throws Exception {
        TlsIdentity node = expired("a-node2", Role.NODE);
        assertTrue(joinAgain(invited(true), node).getRefused().contains("clients only"));
        assertEquals(0, joinAgain(invited(false), expired("root", Role.ADMIN)).getRenewedCount());
        ByteString renewed = joinAgain(invited(false), node).getRenewed(0);
        var fresh = TlsIdentity.certificateOf(renewed.toByteArray());
        fresh.checkValidity();
        assertEquals(node.certificate().getPublicKey(), fresh.getPublicKey());
        assertEquals(node.self().subject(), identity(renewed).subject());
        revoked.add("a-node2");
        assertTrue(joinAgain(invited(false), node).getRefused().contains("revoked"));
    }

    @Test
    void aHostThatWasRefusedMayTryAgain() throws IOException {
        OneTimeSecret secret = invited(true);
        assertTrue(join(secret, 1).getRefused().contains("clients only"));
        assertEquals("", join(secret, 0).getRefused());
        assertTrue(join(secret, 0).getRefused().contains("was used"));
    }

    @Test
    void anInvitationEndsAfterItsTime() {
        var invitations = new Invitations();
        ByteString proof = ByteString.copyFrom(new byte[32]);
        var request = InviteRequest.newBuilder().setProof(proof).setMinutes(1).build();
        long minuteNs = 60_000_000_000L;
        assertTrue(invitations.add(request, ADMIN, 0));
        assertEquals(null, invitations.find(proof, minuteNs));
        assertEquals(request, invitations.find(proof, minuteNs - 1).request());
    }

    @Test
    void aHostTrustsOnlyTheClusterOfItsToken() {
        var token = new JoinToken("127.0.0.1", number, "00".repeat(32), OneTimeSecret.random());
        IOException refused =
                assertThrows(IOException.class, () -> JoinConnection.connect(token, TIMEOUT_MS));
        assertTrue(refused.getMessage().contains("another cluster"), refused.getMessage());
    }

    @Test
    void callersThatSayNothingDoNotKeepOthersOut() throws IOException {
        var idle = new ArrayList<Socket>();
        try {
            for (int i = 0; i < 200; i++) {
                idle.add(new Socket("127.0.0.1", number));
            }
            assertEquals("", join(invited(false), 1).getRefused());
        } finally {
            for (Socket socket : idle) {
                socket.close();
            }
        }
    }

    @Test
    void openInvitationsHaveALimit() {
        var invitations = new Invitations();
        var request = InviteRequest.newBuilder().setMinutes(1);
        for (int i = 0; i <= Invitations.OPEN_MAX; i++) {
            request.setProof(ByteString.copyFromUtf8("proof" + i));
            assertEquals(i < Invitations.OPEN_MAX, invitations.add(request.build(), ADMIN, 0));
        }
        assertTrue(invitations.add(request.build(), ADMIN, 60_000_000_000L));
    }
}
