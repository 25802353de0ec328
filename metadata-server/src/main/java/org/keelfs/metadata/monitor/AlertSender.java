package org.keelfs.metadata.monitor;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.keelfs.schema.MonitorTables.Alert;
import org.keelfs.wire.proto.MetadataProto.AlertDelivery;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Delivers alerts to the log and to each {@link AlertTarget}, and retries failed deliveries in the
 * background. A newer message on a problem ends the retries of the older one, so that a receiver
 * always gets the present state last. Thread-safe.
 */
public final class AlertSender implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AlertSender.class);

    /** Maximum number of attempts. The pause doubles after each one, for 17 minutes in total. */
    private static final int ATTEMPTS = 10;

    private static final long PAUSE_MS = 2_000;

    /** A receiver chooses the text of a failure, which must fit {@link AlertDelivery}. */
    private static final int FAILURE_CHARS_MAX = 500;

    /** The messages on one problem to one target. */
    private record Topic(AlertTarget target, String key) {}

    /**
     * @param stop opens when no further attempt may begin
     * @param ended opens when no attempt is in progress any more
     */
    private record Delivery(CountDownLatch stop, CountDownLatch ended) {}

    private final String cluster;
    private final List<AlertTarget> targets;
    private final Executor threads;
    private final Map<Topic, Delivery> latest = new ConcurrentHashMap<>();
    private volatile boolean closed;

    /**
     * @param cluster names this cluster in alerts
     * @param threads runs blocking tasks, each on a thread of its own
     */
    public AlertSender(String cluster, List<AlertTarget> targets, Executor threads) {
        this.cluster = cluster;
        this.targets = targets;
        this.threads = threads;
    }

    /** The subject of a mail, and the beginning of a webhook's text. */
    static String heading(String cluster, Alert alert) {
        return "[keelfs " + cluster + "] " + (alert.over() ? "over" : "alert");
    }

    /**
     * Begins to deliver an alert.
     *
     * @return completes once each target has accepted the alert or has failed all attempts. It
     *     never completes if a newer message replaces this one, or if this sender is closed first,
     *     because another server must then take over
     */
    CompletableFuture<?> send(Alert alert) {
        LOG.warn("{}: {}", alert.over() ? "Over" : "ALERT", alert.text());
        return CompletableFuture.allOf(
                targets.stream()
                        .map(target -> deliver(alert, target))
                        .toArray(CompletableFuture<?>[]::new));
    }

    /** Sends an alert and its end to each target, without retries, and returns the results. */
    public List<AlertDelivery> test(String server) throws InterruptedException {
        String text = "this is a test from metadata server " + server;
        long nowMs = System.currentTimeMillis();
        var results = new ArrayList<AlertDelivery>();
        for (AlertTarget target : targets) {
            var result = AlertDelivery.newBuilder().setSetting(target.setting());
            try {
                target.send(cluster, new Alert("test", text, nowMs, false));
                target.send(cluster, new Alert("test", text, nowMs, true));
            } catch (IOException e) {
                result.setFailure(describe(e));
            }
            results.add(result.build());
        }
        return results;
    }

    private CompletableFuture<?> deliver(Alert alert, AlertTarget target) {
        var topic = new Topic(target, alert.key());
        var delivery = new Delivery(new CountDownLatch(1), new CountDownLatch(1));
        Delivery earlier = latest.put(topic, delivery);
        if (earlier != null) {
            earlier.stop.countDown();
        }
        var finished = new CompletableFuture<Boolean>();
        threads.execute(
                () -> {
                    try {
                        if (earlier != null) {
                            earlier.ended.await();
                        }
                        if (repeat(alert, target, delivery.stop)) {
                            finished.complete(true);
                        }
                    } catch (InterruptedException _) {
                        Thread.currentThread().interrupt();
                    } finally {
                        latest.remove(topic, delivery);
                        delivery.ended.countDown();
                    }
                });
        return finished;
    }

    /** Returns false if the delivery was stopped before it had finished. */
    private boolean repeat(Alert alert, AlertTarget target, CountDownLatch stop)
            throws InterruptedException {
        long pauseMs = PAUSE_MS;
        for (int attempt = 1; ; attempt++) {
            try {
                target.send(cluster, alert);
                return true;
            } catch (IOException e) {
                LOG.warn("The alert did not reach {}: {}", target.setting(), describe(e));
            }
            boolean isLast = attempt == ATTEMPTS;
            if (isLast || closed || stop.await(pauseMs, TimeUnit.MILLISECONDS)) {
                if (isLast || closed) {
                    // An error causes an alert, whose failure must not cause the next one.
                    LOG.atLevel(LogErrorAlerts.isOfMember(alert.key()) ? Level.WARN : Level.ERROR)
                            .log(
                                    "Gave up sending an alert to {}: {}",
                                    target.setting(),
                                    alert.text());
                }
                return isLast;
            }
            pauseMs *= 2;
        }
    }

    private static String describe(IOException failure) {
        String text = Objects.requireNonNullElse(failure.getMessage(), failure.toString());
        String line = text.replaceAll("[\\s\\p{Cc}]+", " ").strip();
        return line.substring(0, Math.min(line.length(), FAILURE_CHARS_MAX));
    }

    @Override
    public void close() {
        closed = true;
        latest.values().forEach(delivery -> delivery.stop.countDown());
    }
}
