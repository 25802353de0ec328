package org.keelfs.metrics;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;

class MetricsEndpointTest {
    @Test
    void theTextIsMadeAfreshForEachScrape() throws Exception {
        var counter = new java.util.concurrent.atomic.AtomicInteger();
        var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        try (var endpoint =
                        new MetricsEndpoint(
                                address, executor(), () -> "calls " + counter.incrementAndGet());
                var http = HttpClient.newHttpClient()) {
            var uri = URI.create("http://127.0.0.1:" + endpoint.address().getPort() + "/metrics");
            var request = HttpRequest.newBuilder(uri).build();
            for (int i = 1; i <= 2; i++) {
                var answer = http.send(request, HttpResponse.BodyHandlers.ofString());
                assertEquals(200, answer.statusCode());
                assertEquals("calls " + i, answer.body());
            }
        }
    }

    @Test
    void otherHostsCannotAsk() {
        assertThrows(
                IOException.class,
                () -> {
                    try (var executor = executor()) {
                        new MetricsEndpoint(new InetSocketAddress("0.0.0.0", 0), executor, () -> "")
                                .close();
                    }
                });
    }

    private static ExecutorService executor() {
        return Executors.newVirtualThreadPerTaskExecutor();
    }

    @Test
    void idleConnectionsAndLongHeadersAreCutOff() throws Exception {
        var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        var idle = new ArrayList<Socket>();
        try (var endpoint = new MetricsEndpoint(address, executor(), () -> "text")) {
            for (int i = 0; i < 100; i++) {
                idle.add(new Socket(address.getAddress(), endpoint.address().getPort()));
            }
            idle.getFirst().setSoTimeout(10_000);
            assertEquals(-1, idle.getFirst().getInputStream().read());
            assertTrue(ask(endpoint, 8_000).startsWith("HTTP/1.1 200"));
            assertEquals("", ask(endpoint, 20_000));
        } finally {
            for (Socket socket : idle) {
                socket.close();
            }
        }
    }

    private static String ask(MetricsEndpoint endpoint, int headerBytes) throws IOException {
        String request =
                "GET /metrics HTTP/1.1\r\nConnection: close\r\nX: "
                        + "x".repeat(headerBytes)
                        + "\r\n\r\n";
        try (var socket =
                new Socket(InetAddress.getLoopbackAddress(), endpoint.address().getPort())) {
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
        } catch (SocketException _) {
            return ""; // A reset.
        }
    }
}
