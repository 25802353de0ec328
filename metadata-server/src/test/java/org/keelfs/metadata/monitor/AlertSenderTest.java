package org.keelfs.metadata.monitor;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import javax.net.ssl.SSLHandshakeException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.schema.MonitorTables.Alert;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.CurrentCertificate;
import org.keelfs.security.tls.Role;

@Timeout(60)
final class AlertSenderTest {
    private static final InetSocketAddress ANY_PORT = new InetSocketAddress("127.0.0.1", 0);
    private static final Alert BEGUN = new Alert("disk:3", "nöde 3 has a \"bad\" disk", 0, false);
    private static final Alert OVER = new Alert("disk:3", BEGUN.text(), 0, true);

    private record Post(Headers headers, JsonNode body) {}

    private final List<Post> posts = new CopyOnWriteArrayList<>();

    /** The receiver waits here for the status of each answer. */
    private final BlockingQueue<Integer> answers = new LinkedBlockingQueue<>();

    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final ThreadPoolExecutor deliveries =
            (ThreadPoolExecutor) Executors.newCachedThreadPool();
    private HttpServer receiver;

    /** Returns HOST:PORT. */
    private String receive(HttpServer server) {
        receiver = server;
        server.setExecutor(threads);
        server.createContext(
                "/",
                exchange -> {
                    try (exchange) {
                        JsonNode body = new ObjectMapper().readTree(exchange.getRequestBody());
                        posts.add(new Post(exchange.getRequestHeaders(), body));
                        exchange.sendResponseHeaders(answers.take(), -1);
                    } catch (InterruptedException _) {
                        Thread.currentThread().interrupt();
                    }
                });
        server.start();
        return "127.0.0.1:" + server.getAddress().getPort();
    }

    private AlertSender sender(String credentials) throws IOException {
        String url = "http://" + credentials + receive(HttpServer.create(ANY_PORT, 0));
        return new AlertSender("prod", List.of(new WebhookTarget(url, Map.of())), deliveries);
    }

    private List<String> states() {
        return posts.stream().map(post -> post.body.get("state").asText()).toList();
    }

    @AfterEach
    void stop() {
        threads.shutdownNow();
        deliveries.shutdownNow();
        if (receiver != null) {
            receiver.stop(0);
        }
    }

    @Test
    void aRefusedPostIsRepeatedWithItsFieldsAndCredentials() throws Exception {
        answers.addAll(List.of(503, 204));
        try (AlertSender sender = sender("ann:p%40ss@")) {
            sender.send(BEGUN).get();
        }

        assertEquals(List.of("alert", "alert"), states());
        assertEquals(
                """
                {"cluster":"prod","state":"alert","key":"disk:3",\
                "text":"[keelfs prod] alert: nöde 3 has a \\"bad\\" disk","since":"1970-01-01T00:00:00Z"}\
                """,
                posts.getLast().body.toString());
        assertEquals("Basic YW5uOnBAc3M=", posts.getLast().headers.getFirst("Authorization"));
        assertNull(posts.getLast().headers.getFirst("Upgrade"));
    }

    @Test
    void theEndOfAProblemWaitsForItsAlertAndEndsItsRetries() throws Exception {
        try (AlertSender sender = sender("")) {
            var _ = sender.send(BEGUN);
            await().until(() -> posts.size() == 1);
            var over = sender.send(OVER);
            await().during(Duration.ofMillis(200)).until(() -> posts.size() == 1);
            answers.addAll(List.of(503, 204, 204));
            over.get();
            await().until(() -> deliveries.getActiveCount() == 0);
        }

        assertEquals(List.of("alert", "over"), states());
    }

    @Test
    void aWebhookTrustsTheCertificatesOfTheHostAndUsesItsProxy(@TempDir Path pki) throws Exception {
        var identity =
                CertificateAuthority.create(pki, "company")
                        .issue("hooks", Role.METADATA, List.of("127.0.0.1"));
        var https = HttpsServer.create(ANY_PORT, 0);
        https.setHttpsConfigurator(
                new HttpsConfigurator(new CurrentCertificate(() -> identity).context()));
        String address = receive(https);
        var environment = new HashMap<String, String>();
        var target = new WebhookTarget("https://" + address, environment);
        assertThrows(SSLHandshakeException.class, () -> target.send("prod", BEGUN));

        try (var proxy = new ServerSocket()) {
            proxy.bind(ANY_PORT);
            environment.put("SSL_CERT_FILE", pki.resolve("ca.crt").toString());
            environment.put("https_proxy", "http://127.0.0.1:" + proxy.getLocalPort());
            var asked = threads.submit(() -> tunnel(proxy));
            answers.addAll(List.of(204, 204));
            target.send("prod", BEGUN);
            assertEquals("CONNECT " + address + " HTTP/1.1", asked.get());

            environment.put("NO_PROXY", "example.org, 127.0.0.1");
            target.send("prod", OVER);
        }
        assertEquals(List.of("alert", "over"), states());
    }

    /** Joins one client to the receiver, and returns the first line of its request. */
    private String tunnel(ServerSocket proxy) throws IOException {
        try (Socket client = proxy.accept();
                var server = new Socket()) {
            var request =
                    new BufferedReader(
                            new InputStreamReader(client.getInputStream(), StandardCharsets.UTF_8));
            List<String> lines = request.lines().takeWhile(line -> !line.isEmpty()).toList();
            server.connect(receiver.getAddress());
            client.getOutputStream()
                    .write("HTTP/1.1 200 OK\r\n\r\n".getBytes(StandardCharsets.UTF_8));
            var _ =
                    threads.submit(
                            () -> server.getInputStream().transferTo(client.getOutputStream()));
            client.getInputStream().transferTo(server.getOutputStream());
            return lines.getFirst();
        }
    }

    @Test
    void aMailKeepsItsText() throws Exception {
        try (var mailbox = new Mailbox()) {
            new MailTarget("Ops <ops@example.org>", mailbox.address()).send("pröd", BEGUN);

            assertEquals(
                    List.of(
                            "ops@example.org|[keelfs pröd] alert|"
                                    + BEGUN.text()
                                    + "\r\nsince 1970-01-01T00:00:00Z\r\n"),
                    mailbox.mails());
        }
    }

    @Test
    void aTestAlertSaysWhyAReceiverRefusesIt() throws Exception {
        try (var mailbox = new Mailbox()) {
            var target = new MailTarget("nobody@example.org", mailbox.address());
            var results = new AlertSender("prod", List.of(target), threads).test("metadata1");

            assertTrue(results.getFirst().getFailure().contains("550 no such user"), "" + results);
        }
    }
}
