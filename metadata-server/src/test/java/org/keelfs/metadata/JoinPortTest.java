package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.JoinConnection;
import org.keelfs.join.JoinToken;
import org.keelfs.metadata.monitor.Mailbox;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.AlertDelivery;
import org.keelfs.wire.proto.MetadataProto.InviteReply;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.RevokeReply;
import org.keelfs.wire.proto.MetadataProto.RevokeRequest;
import org.keelfs.wire.proto.MetadataProto.TestAlertReply;
import org.keelfs.wire.proto.MetadataProto.TestAlertRequest;

/** Hosts that join over real connections. */
@Timeout(60)
final class JoinPortTest {
    private static final int TIMEOUT_MS = 10_000;

    @TempDir Path directory;
    @AutoClose private TestServer server;
    private CertificateAuthority authority;
    @AutoClose private final Mailbox mailbox = new Mailbox();
    private RpcClient admin;
    private int number;

    @BeforeEach
    void listen() throws IOException {
        server = new TestServer(directory);
        authority = server.authority();
        number = TestPorts.next();
        server.changed.put("raft-port", Integer.toString(TestPorts.next()));
        server.changed.put("join-port", Integer.toString(number));
        server.changed.put("alert-mail", "root@example.org");
        server.changed.put("alert-smtp", mailbox.address());
        server.changed.put("sendmail", "/usr/sbin/sendmail"); // As a join of 0.3.0 has written it.
        restart();
    }

    private void restart() throws IOException {
        server.restart();
        admin = server.connect("admin", Role.ADMIN);
    }

    private void revoke(String name) throws IOException {
        var request = RevokeRequest.newBuilder().setName(name).build();
        RpcClient other = server.connect("admin2", Role.ADMIN);
        assertEquals(
                0, TestServer.call(other, Rpcs.REVOKE, request, RevokeReply.parser()).getErrno());
    }

    private OneTimeSecret invited(boolean onlyClient) {
        return invited(!onlyClient, List.of("main"));
    }

    private OneTimeSecret invited(boolean nodes, List<String> volumes) {
        return invited(InviteRequest.newBuilder().setNodes(nodes).addAllVolumes(volumes));
    }

    private OneTimeSecret invited(InviteRequest.Builder request) {
        OneTimeSecret secret = OneTimeSecret.random();
        request.setProof(ByteString.copyFrom(secret.proof())).setMinutes(1);
        var reply = TestServer.call(admin, Rpcs.INVITE, request.build(), InviteReply.parser());
        assertEquals(number, reply.getMembers(0).getJoinPort());
        return secret;
    }

    private static ByteString newKey() throws IOException {
        return ByteString.copyFrom(KeyRequest.create().encoded());
    }

    private JoinConnection connect(String fingerprint, OneTimeSecret secret) throws IOException {
        var address = InetSocketAddress.createUnresolved("127.0.0.1", number);
        return JoinConnection.connect(
                address, new JoinToken(List.of(address), fingerprint, secret), TIMEOUT_MS);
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
        try (var connection = connect(fingerprint, secret)) {
            connection.send(request.build());
            return connection.receive(JoinReply.parser());
        }
    }

    private static PeerIdentity identity(ByteString certificate) throws Exception {
        return PeerIdentity.of(TlsIdentity.certificateOf(certificate.toByteArray()));
    }

    @Test
    void theLeaderSendsATestAlertAndItsEnd() {
        TestAlertReply reply =
                TestServer.call(
                        admin,
                        Rpcs.TEST_ALERT,
                        TestAlertRequest.getDefaultInstance(),
                        TestAlertReply.parser());

        assertEquals(
                List.of(AlertDelivery.newBuilder().setSetting("alert-mail").build()),
                reply.getDeliveriesList());
        assertEquals(
                List.of("alert", "over"),
                mailbox.mails().stream()
                        .filter(mail -> mail.contains("this is a test"))
                        .map(mail -> mail.replaceAll("(?s).*] (\\w+)\\|.*", "$1"))
                        .toList());
    }

    @Test
    void anInvitationBringsCertificatesOnce() throws Exception {
        var _ = authority.issue("a-node2", Role.NODE, List.of());
        OneTimeSecret secret = invited(false);
        JoinReply reply = join(secret, 2);
        assertEquals("", reply.getRefused());
        assertEquals("a-node1", identity(reply.getNodeCertificates(0)).commonName());
        // The cluster has an a-node2 already.
        assertEquals("a-node3", identity(reply.getNodeCertificates(1)).commonName());
        assertEquals(Role.NODE, identity(reply.getNodeCertificates(1)).role());
        assertEquals(Role.CLIENT, identity(reply.getClientCertificate()).role());
        assertEquals("metadata1", reply.getGroup().getLeader());
        assertTrue(join(secret, 1).getRefused().contains("was used"));
    }

    @Test
    void nobodyJoinsWithoutAnInvitation() throws IOException {
        assertTrue(join(OneTimeSecret.random(), 1).getRefused().contains("was used"));
        assertTrue(join(invited(true), 1).getRefused().contains("not for storage nodes"));
        assertEquals("", join(invited(true), 0).getRefused());
    }

    @Test
    void aTokenForStorageNodesBringsNoClient() throws IOException {
        assertTrue(join(invited(true, List.of()), 1).getRefused().contains("not for clients"));
    }

    @Test
    void theTokensOfARevokedAdministratorAreWorthless() throws IOException {
        OneTimeSecret secret = invited(false);
        revoke("admin");
        assertEquals(0, join(secret, 1).getNodeCertificatesCount());
    }

    private TlsIdentity expired(String name, Role role) throws IOException {
        Instant end = Instant.now().minus(Duration.ofDays(1));
        return authority.issue(name, role, List.of(), List.of(), end.minusSeconds(60), end);
    }

    @Test
    void aTokenRenewsAnExpiredCertificateOfItsRoleUnlessThatIsRevoked() throws Exception {
        TlsIdentity node = expired("a-node2", Role.NODE);
        assertTrue(joinAgain(invited(true), node).getRefused().contains("not for storage nodes"));
        assertEquals(0, joinAgain(invited(false), expired("root", Role.ADMIN)).getRenewedCount());
        ByteString renewed = joinAgain(invited(false), node).getRenewed(0);
        var fresh = TlsIdentity.certificateOf(renewed.toByteArray());
        fresh.checkValidity();
        assertEquals(node.certificate().getPublicKey(), fresh.getPublicKey());
        assertEquals(node.self().subject(), identity(renewed).subject());
        revoke("a-node2");
        assertTrue(joinAgain(invited(false), node).getRefused().contains("revoked"));
    }

    @Test
    void aHostThatWasRefusedMayTryAgain() throws IOException {
        OneTimeSecret secret = invited(true);
        assertTrue(join(secret, 1).getRefused().contains("not for storage nodes"));
        assertEquals("", join(secret, 0).getRefused());
        assertTrue(join(secret, 0).getRefused().contains("was used"));
    }

    @Test
    void invitationsAndNamesSurviveARestartWithoutTheFiles() throws Exception {
        OneTimeSecret used = invited(false);
        OneTimeSecret open = invited(false);
        assertEquals("a-node1", identity(join(used, 1).getNodeCertificates(0)).commonName());
        // Another leader has no such file.
        Files.delete(directory.resolve("pki/a-node1.crt"));
        restart();
        assertTrue(join(used, 1).getRefused().contains("was used"));
        assertEquals("a-node2", identity(join(open, 1).getNodeCertificates(0)).commonName());
    }

    @Test
    void aHostWhoseAnswerWasLostGetsTheSameOneAgain() throws IOException {
        OneTimeSecret secret = invited(false);
        var request = JoinRequest.newBuilder().addNodeKeys(newKey());
        JoinReply first = send(secret, request);
        restart();
        assertEquals(1, first.getNodeCertificatesCount());
        assertEquals(
                first.getNodeCertificatesList(), send(secret, request).getNodeCertificatesList());
    }

    @Test
    void onlyATokenForAMetadataServerBringsTheKeyOfTheAuthority() throws Exception {
        var both = JoinRequest.newBuilder().setMetadataKey(newKey()).setAdminKey(newKey());
        OneTimeSecret ordinary = invited(false);
        JoinReply refused = send(ordinary, both);
        assertTrue(refused.getRefused().contains("not for metadata servers"), refused.getRefused());
        assertFalse(refused.hasSecrets());
        assertNotEquals(
                "", send(ordinary, JoinRequest.newBuilder().setAdminKey(newKey())).getRefused());
        assertNotEquals("", joinAgain(ordinary, expired("metadata7", Role.METADATA)).getRefused());
        assertFalse(join(ordinary, 1).hasSecrets());
        assertFalse(send(ordinary, both).hasSecrets());

        OneTimeSecret special = invited(InviteRequest.newBuilder().setMetadata(true));
        JoinReply reply = send(special, both);
        assertEquals("metadata2", identity(reply.getMetadataCertificate()).commonName());
        assertEquals(Role.METADATA, identity(reply.getMetadataCertificate()).role());
        assertEquals(Role.ADMIN, identity(reply.getAdminCertificate()).role());
        assertArrayEquals(
                authority.exportKey(), reply.getSecrets().getAuthorityKey().toByteArray());
        assertEquals("root@example.org", reply.getSecrets().getAlertMail());
        assertEquals(mailbox.address(), reply.getSecrets().getAlertSmtp());
        assertFalse(send(special, both.setMetadataKey(newKey())).hasSecrets());
    }

    @Test
    void aHostTrustsOnlyTheClusterOfItsToken() {

        IOException refused =
                assertThrows(
                        IOException.class, () -> connect("00".repeat(32), OneTimeSecret.random()));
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
}
