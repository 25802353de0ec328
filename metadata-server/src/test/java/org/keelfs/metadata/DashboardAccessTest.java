package org.keelfs.metadata;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.DashboardReply;
import org.keelfs.wire.proto.MetadataProto.DashboardRequest;
import org.keelfs.wire.proto.MetadataProto.LockStatus;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.PackRunCounts;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;

/** The dashboard's port and its answers, without a browser. {@code DashboardTest} has the pages. */
@Timeout(60)
final class DashboardAccessTest {
    @TempDir Path directory;
    @AutoClose private TestServer server;
    private SSLContext tls;
    private DashboardReply link;

    @BeforeEach
    void start() throws IOException, GeneralSecurityException {
        server = new TestServer(directory);
        link =
                TestServer.call(
                        server.connect("admin", Role.ADMIN),
                        Rpcs.DASHBOARD,
                        DashboardRequest.getDefaultInstance(),
                        DashboardReply.parser());
        var authorities = KeyStore.getInstance(KeyStore.getDefaultType());
        authorities.load(null, null);
        try (InputStream pem = Files.newInputStream(directory.resolve("pki/ca.crt"))) {
            authorities.setCertificateEntry(
                    "ca", CertificateFactory.getInstance("X.509").generateCertificate(pem));
        }
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(authorities);
        tls = SSLContext.getInstance("TLS");
        tls.init(null, trust.getTrustManagers(), null);
    }

    /** The whole answer. Empty: the server has ended the connection without one. */
    private String get(String path, String header) throws IOException {
        var answer = new ByteArrayOutputStream();
        try (Socket socket = tls.getSocketFactory().createSocket("127.0.0.1", link.getPort())) {
            String request =
                    "GET " + path + " HTTP/1.1\r\nConnection: close\r\n" + header + "\r\n\r\n";
            try {
                socket.getOutputStream().write(request.getBytes(UTF_8));
                socket.getInputStream().transferTo(answer);
            } catch (IOException _) {
                // A reset ends the answer too.
            }
        }
        return answer.toString(UTF_8);
    }

    /** Returns the headers with the cookie and the page key. */
    private String logIn() throws IOException {
        return get("/login?token=" + link.getToken(), "X: 1")
                .replaceAll("(?s).*Set-(Cookie: [^;]+).*data-key=([^>]+).*", "$1\r\nX-Keelfs: $2");
    }

    private static void assertHas(String part, String text) {
        assertTrue(text.contains(part), text);
    }

    @Test
    void eachPageNeedsALoginAndALinkWorksOnce() throws IOException {
        String cookie = logIn();
        for (String path :
                List.of(
                        "/",
                        "/packs.html",
                        "/history",
                        "/people",
                        "/usage",
                        "/snapshots",
                        "/packs",
                        "/devices",
                        "/audit")) {
            assertHas("HTTP/1.1 401", get(path, "Cookie: keelfs-dashboard=wrong"));
            assertHas("HTTP/1.1 200", get(path, cookie));
        }
        assertHas("This link was used", get("/login?token=" + link.getToken(), "X: 1"));
    }

    /** The server keeps the headers of each connection in memory, before any login. */
    @Test
    void longHeadersEndTheConnection() throws IOException {
        assertHas("HTTP/1.1 401", get("/", "X: " + "0".repeat(8_000)));
        assertFalse(get("/", "X: " + "0".repeat(20_000)).contains("HTTP/1.1 401"));
    }

    @Test
    void idleConnectionsKeepNoBrowserOut() throws IOException {
        var idle = new ArrayList<Socket>();
        try {
            for (int i = 0; i < 350; i++) {
                idle.add(new Socket("127.0.0.1", link.getPort()));
            }
            assertHas("HTTP/1.1 401", get("/", "X: 1"));
        } finally {
            for (Socket socket : idle) {
                socket.close();
            }
        }
    }

    @Test
    void onlyAnAdministratorGetsTheDevicesAndTheirNumberIsBounded() throws IOException {
        String cookie = logIn();
        TestServer.Mount mount = server.mount("a");
        Command.Builder mkdir = TestServer.createCommand(mount.root, "block-devices");
        mkdir.getCreateBuilder().setMode(040755).setOpen(false);
        long devices = mount.submit(mkdir).getResults(0).getInode().getInode();
        var _ = mount.create(devices, "no device");
        long disk = mount.create(devices, "vm1").getInode().getInode();
        assertEquals(LockStatus.LOCK_DONE, mount.lock(disk, false));
        String one = get("/devices", cookie);
        assertHas(
                "[{\"name\":\"vm1\",\"shared\":false,\"sizeBytes\":0,\"usedBytes\":0,\"users\":[\"session ",
                one);
        assertHas("\"moreUsers\":0}],\"more\":false", one);

        var _ =
                mount.submit(
                        IntStream.range(0, 300)
                                .mapToObj(i -> TestServer.createCommand(devices, "d" + i))
                                .toArray(Command.Builder[]::new));
        String many = get("/devices", cookie);
        assertHas("\"more\":true", many);
        assertFalse(many.contains("d299"), many);

        var request = VolumeRequest.newBuilder().setDetails(1).build();
        var refusal =
                assertThrows(
                        CompletionException.class,
                        () -> mount.ask(Rpcs.VOLUME, request, VolumeReply.parser()));
        assertHas("only an administrator", String.valueOf(refusal.getMessage()));
    }

    private static MountReport run(long chunks, boolean finished) {
        return MountReport.newBuilder()
                .setPackRun(PackRunCounts.newBuilder().setChunks(chunks).setFinished(finished))
                .build();
    }

    private static void close(TestServer.Mount packer, MountReport report) {
        var request = CloseSessionRequest.newBuilder().setSession(packer.session).setReport(report);
        var _ = packer.ask(Rpcs.CLOSE_SESSION, request.build(), CloseSessionReply.parser());
    }

    @Test
    void theLastRunOfEachPackerIsRunningInterruptedOrFinished() throws IOException {
        String cookie = logIn();
        TestServer.Mount packer = server.mount("a");
        var _ = packer.renew(false);
        assertHas("\"runs\":[]", get("/packs", cookie));
        var renewal = RenewRequest.newBuilder().setSession(packer.session).setReport(run(1, false));
        var _ = packer.ask(Rpcs.RENEW, renewal.build(), RenewReply.parser());
        assertHas("\"holder\":\"a\",\"state\":\"running\"", get("/packs", cookie));
        close(packer, run(2, false));
        close(server.mount("b"), run(3, true));
        String both = get("/packs", cookie);
        assertHas("\"holder\":\"a\",\"state\":\"interrupted\"", both);
        assertHas("\"holder\":\"b\",\"state\":\"finished\"", both);
        var _ = packer.open();
        close(packer, run(4, true));
        String later = get("/packs", cookie);
        assertHas("\"chunks\":4", later);
        assertFalse(later.contains("interrupted"), later);
    }

    @Test
    void aKilledPackerIsInterrupted() throws IOException {
        String cookie = logIn();
        TestServer.Mount packer = server.mount("a");
        var renewal = RenewRequest.newBuilder().setSession(packer.session).setReport(run(1, false));
        var _ = packer.ask(Rpcs.RENEW, renewal.build(), RenewReply.parser());
        packer.client.close();
        await().untilAsserted(() -> assertHas("\"state\":\"interrupted\"", get("/packs", cookie)));
    }

    @Test
    void aStolenCookieShowsNoData() throws IOException {
        String cookie = logIn().lines().findFirst().orElseThrow();
        for (String path : List.of("/history", "/people", "/audit", "/events", "/usage")) {
            assertHas("HTTP/1.1 403", get(path, cookie + "\r\nX-Keelfs: dashboard"));
        }
    }

    @Test
    void onlyTheCertificatesOfServersPassAsServers() throws Exception {
        for (Role role : List.of(Role.CLIENT, Role.ADMIN, Role.NODE)) {
            assertEquals(
                    role == Role.NODE,
                    server.authority()
                            .issue("any", role, List.of())
                            .certificate()
                            .getExtendedKeyUsage()
                            .contains("1.3.6.1.5.5.7.3.1"));
        }
    }
}
