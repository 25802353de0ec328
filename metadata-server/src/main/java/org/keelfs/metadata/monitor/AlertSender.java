package org.keelfs.metadata.monitor;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.keelfs.schema.MonitorTables.Alert;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Delivers alerts to the log, to a webhook and by mail, and retries failed deliveries in the
 * background. Thread-safe.
 */
public final class AlertSender implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AlertSender.class);

    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    /** Maximum number of attempts. The pause doubles after each one, for 17 minutes in total. */
    private static final int ATTEMPTS = 10;

    private static final long PAUSE_MS = 2_000;

    /**
     * Where alerts go, apart from the log.
     *
     * @param webhook URL that receives a POST with a JSON object, or empty for none
     * @param mail address of the recipient, or empty for none
     * @param sendmail program that takes a mail on standard input (sendmail(8))
     */
    public record Targets(String webhook, String mail, Path sendmail) {}

    private final String cluster;
    private final Targets targets;
    private final Executor threads;
    private final CountDownLatch closed = new CountDownLatch(1);

    @FunctionalInterface
    private interface Way {
        void send(Alert alert) throws IOException, InterruptedException;
    }

    /**
     * @param cluster names this cluster in alerts
     * @param threads runs blocking tasks, each on a thread of its own
     */
    public AlertSender(String cluster, Targets targets, Executor threads) {
        this.cluster = cluster;
        this.targets = targets;
        this.threads = threads;
    }

    /**
     * Begins to deliver an alert.
     *
     * @return completes once each target has accepted the alert or has failed all attempts. It
     *     never completes if this sender is closed first, because another server must then take
     *     over
     */
    CompletableFuture<?> send(Alert alert) {
        LOG.warn("{}: {}", alert.over() ? "Over" : "ALERT", alert.text());
        var deliveries = new ArrayList<CompletableFuture<?>>();
        if (!targets.webhook.isEmpty()) {
            deliveries.add(deliver(alert, "alert-webhook", this::post));
        }
        if (!targets.mail.isEmpty()) {
            deliveries.add(deliver(alert, "alert-mail", this::mail));
        }
        return CompletableFuture.allOf(deliveries.toArray(CompletableFuture<?>[]::new));
    }

    private CompletableFuture<?> deliver(Alert alert, String to, Way way) {
        var finished = new CompletableFuture<Boolean>();
        threads.execute(
                () -> {
                    if (repeat(alert, to, way)) {
                        finished.complete(true);
                    }
                });
        return finished;
    }

    /**
     * Returns false if the sender was closed before the delivery had finished.
     *
     * @param to name of the setting that holds the address. The address itself is not logged,
     *     because it may contain a secret and logs are shared
     */
    private boolean repeat(Alert alert, String to, Way way) {
        long pauseMs = PAUSE_MS;
        try {
            for (int attempt = 1; ; attempt++) {
                try {
                    way.send(alert);
                    return true;
                } catch (IOException e) {
                    LOG.warn("The alert did not reach {}: {}", to, e.getMessage());
                }
                if (attempt == ATTEMPTS || closed.await(pauseMs, TimeUnit.MILLISECONDS)) {
                    // An error causes an alert. The failure of that alert must not cause the next
                    // one.
                    LOG.atLevel(LogErrorAlerts.isOfMember(alert.key()) ? Level.WARN : Level.ERROR)
                            .log("Gave up sending an alert to {}: {}", to, alert.text());
                    return attempt == ATTEMPTS;
                }
                pauseMs *= 2;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private void post(Alert alert) throws IOException, InterruptedException {
        var body = new LinkedHashMap<String, Object>();
        body.put("cluster", cluster);
        body.put("state", alert.over() ? "over" : "alert");
        body.put("key", alert.key());
        body.put("text", alert.text());
        body.put("since", Instant.ofEpochMilli(alert.sinceMs()).toString());
        var request =
                HttpRequest.newBuilder(URI.create(targets.webhook))
                        .timeout(TIMEOUT)
                        .header("Content-Type", "application/json")
                        .POST(
                                HttpRequest.BodyPublishers.ofByteArray(
                                        new ObjectMapper().writeValueAsBytes(body)))
                        .build();
        try (var client = HttpClient.newBuilder().connectTimeout(TIMEOUT).build()) {
            int status = client.send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
            if (status / 100 != 2) {
                throw new IOException("answered " + status);
            }
        }
    }

    private void mail(Alert alert) throws IOException, InterruptedException {
        String text =
                """
                To: %s
                Subject: [keelfs %s] %s
                Content-Type: text/plain; charset=utf-8

                %s
                since %s
                """
                        .formatted(
                                targets.mail,
                                cluster,
                                alert.over() ? "over" : "alert",
                                alert.text(),
                                Instant.ofEpochMilli(alert.sinceMs()));
        Process process =
                new ProcessBuilder(targets.sendmail.toString(), "-t", "-i")
                        .redirectErrorStream(true)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .start();
        try (OutputStream input = process.getOutputStream()) {
            input.write(text.getBytes(StandardCharsets.UTF_8));
        }
        if (!process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
            process.destroyForcibly();
            throw new IOException(targets.sendmail + " does not end");
        }
        if (process.exitValue() != 0) {
            throw new IOException(targets.sendmail + " ended with " + process.exitValue());
        }
    }

    @Override
    public void close() {
        closed.countDown();
    }
}
