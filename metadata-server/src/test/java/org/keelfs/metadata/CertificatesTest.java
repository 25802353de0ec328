package org.keelfs.metadata;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.CookieManager;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.join.CertificateRenewer;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.CertificatesReply;
import org.keelfs.wire.proto.MetadataProto.CertificatesRequest;
import org.keelfs.wire.proto.MetadataProto.DashboardReply;
import org.keelfs.wire.proto.MetadataProto.DashboardRequest;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.RevokeReply;
import org.keelfs.wire.proto.MetadataProto.RevokeRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;

/** Certificates: the volumes that they allow, revocation, and renewal. */
@Timeout(60)
final class CertificatesTest {
    @TempDir Path directory;
    @AutoClose private TestServer server;

    @BeforeEach
    void start() throws IOException {
        server = new TestServer(directory);
    }

    private static OpenSessionReply open(RpcClient client, String volume) {
        var request = OpenSessionRequest.newBuilder().setVolume(volume).build();
        return TestServer.call(client, Rpcs.OPEN_SESSION, request, OpenSessionReply.parser());
    }

    private static List<String> volumes(RpcClient client) {
        var request = VolumeRequest.newBuilder().setList(true).build();
        return TestServer.call(client, Rpcs.VOLUME, request, VolumeReply.parser())
                .getVolumesList()
                .stream()
                .map(volume -> volume.getName())
                .toList();
    }

    private RpcClient client(TlsIdentity identity) throws IOException {
        return server.connect(identity, RpcRequest::isCancelled);
    }

    private int revoke(String name) throws IOException {
        return revoke(name, false);
    }

    private int revoke(String name, boolean force) throws IOException {
        var request = RevokeRequest.newBuilder().setName(name).setForce(force).build();
        RpcClient admin = server.connect("admin", Role.ADMIN);
        return TestServer.call(admin, Rpcs.REVOKE, request, RevokeReply.parser()).getErrno();
    }

    @Test
    void aRevokedCertificateIsRefusedAndTheNextOneIsGood() throws Exception {
        TlsIdentity stolen = server.authority().issue("laptop", Role.CLIENT, List.of());
        RpcClient thief = client(stolen);
        assertEquals(0, open(thief, "main").getErrno());
        assertEquals(0, revoke("laptop"));
        assertThrows(CompletionException.class, () -> open(thief, "main"));
        server.restart();
        assertThrows(CompletionException.class, () -> open(client(stolen), "main"));
        assertEquals(0, open(server.connect("laptop", Role.CLIENT), "main").getErrno());
        assertNotEquals(0, revoke("admin"), "its own certificate");
    }

    @Test
    void aRevocationEndsTheSessionOfAHostThatIsSwitchedOff() throws Exception {
        assertEquals(0, open(server.connect("laptop", Role.CLIENT), "main").getErrno());
        assertEquals(0, open(server.connect("desktop", Role.CLIENT), "main").getErrno());
        server.restart();
        assertEquals(0, revoke("laptop"));
        RpcClient admin = server.connect("admin", Role.ADMIN);
        StatusRequest status = StatusRequest.getDefaultInstance();
        await().atMost(Duration.ofSeconds(5))
                .until(
                        () ->
                                TestServer.call(admin, Rpcs.STATUS, status, StatusReply.parser())
                                                .getSessions()
                                        == 1);
    }

    @Test
    void aRenewalThatEndsAfterTheRevocationIsRevokedToo() throws Exception {
        TlsIdentity stolen = server.authority().issue("laptop", Role.CLIENT, List.of());
        assertEquals(0, revoke("laptop"));
        // The validity of a certificate has no milliseconds.
        TimeUnit.SECONDS.sleep(1);
        var late = server.authority().renew(server.authority().renew(stolen.certificate()));
        var renewed = new TlsIdentity(stolen.authority(), late, stolen.key());
        assertThrows(CompletionException.class, () -> open(client(renewed), "main"));
    }

    @Test
    void aThiefsRenewalLeavesTheCertificateOfTheRealHolder() throws Exception {
        Path pki = directory.resolve("pki");
        TlsIdentity stolen = server.authority().issue("c", Role.NODE, List.of());
        var thief = CertificateRenewer.over(client(stolen));
        var _ = thief.renew(stolen.certificate().getEncoded());
        assertEquals(stolen.certificate().getPublicKey(), read(pki).certificate().getPublicKey());

        TlsIdentity next = server.authority().issue("c", Role.NODE, List.of());
        assertThrows(IOException.class, () -> thief.renew(stolen.certificate().getEncoded()));
        assertEquals(next.certificate(), read(pki).certificate());

        TlsIdentity other = server.authority().issue("d", Role.NODE, List.of());
        assertThrows(IOException.class, () -> thief.renew(other.certificate().getEncoded()));
        var foreign = CertificateAuthority.create(directory.resolve("foreign"));
        byte[] forged = foreign.issue("c", Role.NODE, List.of()).certificate().getEncoded();
        assertThrows(IOException.class, () -> thief.renew(forged));
    }

    @Test
    void aCertificateFromAClockThatWasAheadIsRevokedToo() throws IOException {
        Instant from = Instant.now().minus(Duration.ofMinutes(30));
        Instant to = from.plus(Duration.ofDays(1));
        RpcClient thief =
                client(server.authority().issue("c", Role.CLIENT, List.of(), List.of(), from, to));
        assertEquals(0, revoke("c"));
        assertThrows(CompletionException.class, () -> open(thief, "main"));
    }

    @Test
    void aNameThatNoCertificateHasIsRevokedOnlyByForce() throws IOException {
        for (String name : List.of("lapdog", "ca", "../pki/admin")) {
            assertEquals(Errno.ENOENT.number(), revoke(name), name);
        }
        assertEquals(Errno.EBUSY.number(), revoke("metadata1"));
        assertEquals(0, revoke("lapdog", true));
    }

    @Test
    void theListHasAllNamesThatCanBeRevoked() throws IOException {
        server.registerNodes(1);
        assertEquals(0, open(server.connect("laptop", Role.CLIENT), "main").getErrno());
        // As if they were issued on another host.
        Files.delete(directory.resolve("pki/node1.crt"));
        Files.delete(directory.resolve("pki/laptop.crt"));
        var _ = server.authority().issue("lost", Role.CLIENT, List.of());
        assertEquals(0, revoke("lost"));
        assertEquals(
                List.of(
                        "admin admin",
                        "laptop client",
                        "lost client revoked",
                        "metadata1 metadata",
                        "node1 node"),
                listAfter(""));
        assertEquals(0, revoke("node1"));
        assertEquals(0, revoke("laptop"));
        var _ = server.authority().issue("lost", Role.CLIENT, List.of());
        assertEquals(
                List.of("lost client", "metadata1 metadata", "node1 node revoked"),
                listAfter("laptop"));
    }

    private List<String> listAfter(String name) throws IOException {
        var request = CertificatesRequest.newBuilder().setAfter(name).build();
        RpcClient admin = server.connect("admin", Role.ADMIN);
        return TestServer.call(admin, Rpcs.CERTIFICATES, request, CertificatesReply.parser())
                .getCertificatesList()
                .stream()
                .map(c -> c.getName() + " " + c.getRole() + (c.getRevoked() ? " revoked" : ""))
                .toList();
    }

    @Test
    void aProcessTakesTheCertificateThatAnotherOneHasRenewed() throws IOException {
        Path pki = directory.resolve("pki");
        Instant now = Instant.now();
        Instant end = now.plus(Duration.ofMinutes(10));
        TlsIdentity old =
                server.authority().issue("c", Role.CLIENT, List.of(), List.of(), now, end);
        var _ = server.authority().issue("c", Role.CLIENT, List.of());
        try (var transport = new RpcTransport(old, RpcConfig.DEFAULT.withEventLoops(1));
                var threads = Executors.newVirtualThreadPerTaskExecutor();
                var _ =
                        new CertificateRenewer(
                                () -> read(pki),
                                pki.resolve("c.crt"),
                                CertificateRenewer.over(client(old)),
                                transport,
                                threads)) {
            Awaitility.await().until(() -> transport.certificateUntilMs() > end.toEpochMilli());
        }
    }

    @Test
    void aRevokedAdministratorLosesTheDashboardToo() throws Exception {
        var link =
                TestServer.call(
                        server.connect("admin2", Role.ADMIN),
                        Rpcs.DASHBOARD,
                        DashboardRequest.getDefaultInstance(),
                        DashboardReply.parser());
        SSLContext tls = trusting(server.authority().certificate());
        var builder = HttpClient.newBuilder().sslContext(tls).cookieHandler(new CookieManager());
        try (HttpClient browser = builder.build()) {
            assertEquals(200, get(browser, link, "/login?token=" + link.getToken()));
            assertEquals(200, get(browser, link, "/"));
            assertEquals(200, get(browser, link, "/metrics"));
            assertEquals(0, revoke("admin2"));
            assertEquals(401, get(browser, link, "/"));
            assertEquals(401, get(browser, link, "/metrics"));
        }
    }

    @Test
    void prometheusGetsTheCertificateOfTheClusterEvenIfBrowsersGetAnother() throws Exception {
        Path other = directory.resolve("other");
        var _ = CertificateAuthority.create(other).issue("web", Role.NODE, List.of());
        server.changed.put("dashboard-cert", other.resolve("web.crt").toString());
        server.changed.put("dashboard-key", other.resolve("web.key").toString());
        server.restart();
        int port =
                TestServer.call(
                                server.connect("admin2", Role.ADMIN),
                                Rpcs.DASHBOARD,
                                DashboardRequest.getDefaultInstance(),
                                DashboardReply.parser())
                        .getPort();
        shakeHands(port, "localhost", TlsIdentity.readCertificate(other.resolve("ca.crt")));
        shakeHands(port, "metadata.keelfs.internal", server.authority().certificate());
    }

    /** Throws unless the server has a certificate of this CA for this name. */
    private static void shakeHands(int port, String name, X509Certificate ca) throws Exception {
        try (var plain = new Socket("127.0.0.1", port);
                var socket =
                        (SSLSocket)
                                trusting(ca)
                                        .getSocketFactory()
                                        .createSocket(plain, name, port, true)) {
            var parameters = socket.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            socket.setSSLParameters(parameters);
            socket.startHandshake();
        }
    }

    private static SSLContext trusting(X509Certificate ca) throws Exception {
        var trusted = KeyStore.getInstance("PKCS12");
        trusted.load(null, null);
        trusted.setCertificateEntry("ca", ca);
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(trusted);
        var tls = SSLContext.getInstance("TLS");
        tls.init(null, trust.getTrustManagers(), null);
        return tls;
    }

    private static int get(HttpClient browser, DashboardReply link, String page) throws Exception {
        var address = URI.create("https://127.0.0.1:" + link.getPort() + page);
        var request =
                HttpRequest.newBuilder(address)
                        .header("Authorization", "Bearer " + link.getMetricsToken())
                        .build();
        return browser.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
    }

    @Test
    void aClientKnowsOnlyTheVolumesOfItsCertificate() throws IOException {
        var authority = server.authority();
        RpcClient other = client(authority.issue("a", Role.CLIENT, List.of(), List.of("other")));
        assertEquals(List.of(), volumes(other));
        assertEquals("there is no volume 'main'", open(other, "main").getMessage());
        RpcClient same = client(authority.issue("b", Role.CLIENT, List.of(), List.of("x", "main")));
        assertEquals(List.of("main"), volumes(same));
        assertEquals(0, open(same, "main").getErrno());
    }

    /** The status of mounts has paths of files that programs wait for. */
    @Test
    void onlyAnAdministratorSeesWhatHappensOnOtherMounts() throws IOException {
        RpcClient mount = server.connect("a", Role.CLIENT);
        assertEquals(0, open(mount, "main").getErrno());
        assertEquals(1, status(server.connect("admin", Role.ADMIN)).getMountsCount());
        StatusReply seen = status(server.connect("b", Role.CLIENT));
        assertEquals(1, seen.getSessions());
        assertEquals(0, seen.getMountsCount());
    }

    private static StatusReply status(RpcClient client) {
        return TestServer.call(
                client, Rpcs.STATUS, StatusRequest.getDefaultInstance(), StatusReply.parser());
    }

    @Test
    void aCertificateIsRenewedBeforeItEndsAndItsSessionGoesOn() throws IOException {
        Instant now = Instant.now();
        Path pki = directory.resolve("pki");
        TlsIdentity old =
                server.authority()
                        .issue(
                                "c",
                                Role.CLIENT,
                                List.of(),
                                List.of(),
                                now.minus(Duration.ofHours(1)),
                                now.plus(Duration.ofMinutes(10)));
        long session = open(client(old), "main").getSession();
        try (var transport = new RpcTransport(old, RpcConfig.DEFAULT.withEventLoops(1));
                var threads = Executors.newVirtualThreadPerTaskExecutor();
                var keeper =
                        new CertificateRenewer(
                                () -> read(pki),
                                pki.resolve("c.crt"),
                                CertificateRenewer.over(client(old)),
                                transport,
                                threads)) {
            Awaitility.await().until(() -> !read(pki).certificate().equals(old.certificate()));
            assertTrue(keeper != null);
        }
        TlsIdentity renewed = read(pki);
        Instant end = renewed.certificate().getNotAfter().toInstant();
        assertTrue(end.isAfter(now.plus(Duration.ofDays(300))), end.toString());
        assertEquals(old.key(), renewed.key());
        var request = RenewRequest.newBuilder().setSession(session).build();
        TestServer.call(client(renewed), Rpcs.RENEW, request, RenewReply.parser());
    }

    private static TlsIdentity read(Path pki) {
        try {
            return TlsIdentity.load(
                    pki.resolve("ca.crt"), pki.resolve("c.crt"), pki.resolve("c.key"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
