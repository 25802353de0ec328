package org.keelfs.metadata.monitor;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.monitor.ClusterEvents.Event;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.ClusterReport;
import org.keelfs.report.ClusterReport.Operations;
import org.keelfs.report.Concern;
import org.keelfs.report.QuotaReport;
import org.keelfs.report.SessionReport;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.MonitorTables.Alert;
import org.keelfs.schema.MonitorTables.SentAlerts;
import org.keelfs.schema.MonitorTables.SpacePoint;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls the cluster's status every few seconds, keeps the last hour of samples, and sends alerts.
 * The dashboard and the cluster metrics read its results. One thread runs it; any thread may read
 * the results.
 */
public final class Monitor implements Runnable, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Monitor.class);

    /** Mounts and nodes report about as often. */
    private static final long INTERVAL_MS = 5_000;

    /** Samples to keep: an hour. */
    private static final int SAMPLES_MAX = 720;

    /**
     * The cluster at one moment, for the dashboard.
     *
     * @param atMs milliseconds since 1970
     * @param operations statistics of all mounts, by kind of operation
     * @param daysLeft days until the cluster is full at the current trend, or null if there is no
     *     forecast
     */
    public record View(
            long atMs,
            ClusterReport cluster,
            Map<String, Operations> operations,
            @Nullable Double daysLeft,
            List<Event> events) {}

    /** One point of the diagrams. */
    public record Sample(long atMs, Map<String, Operations> operations) {}

    private final OwnCalls calls;
    private final AlertSender sender;
    private final MonitorRows rows;
    private final ClusterEvents events = new ClusterEvents();
    private final Alerts alerts;

    /** Alerts that are recorded as undelivered, but that this monitor has not begun to send. */
    private final List<Alert> unsent;

    private final Map<Alert, CompletableFuture<?>> deliveries = new LinkedHashMap<>();
    private final SpaceHistory space;
    private final ArrayDeque<Sample> samples = new ArrayDeque<>();
    private StatusReply status = StatusReply.getDefaultInstance();
    private @Nullable View view;
    private long looks;
    private boolean soon;
    private boolean closed;

    /**
     * @param rows hold what earlier leaders have recorded
     */
    public Monitor(OwnCalls calls, AlertSender sender, MonitorRows rows) {
        this.calls = calls;
        this.sender = sender;
        this.rows = rows;
        this.space = new SpaceHistory(rows);
        SentAlerts earlier = rows.sentAlerts();
        this.alerts = new Alerts(earlier.open(), System.currentTimeMillis());
        // Only the last message on each problem is repeated, because it replaces the earlier ones.
        var last = new LinkedHashMap<String, Alert>();
        earlier.undelivered().forEach(alert -> last.put(alert.key(), alert));
        this.unsent = new ArrayList<>(last.values());
    }

    /** Polls the cluster until the monitor is closed. */
    @Override
    public void run() {
        try {
            do {
                try {
                    look();
                } catch (CompletionException | RpcException e) {
                    if (!isEndOfTerm(e)) {
                        LOG.warn("The monitor could not look at the cluster: {}", e.getMessage());
                    }
                }
            } while (pause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized boolean pause() throws InterruptedException {
        long untilNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(INTERVAL_MS);
        while (!closed && !soon && System.nanoTime() - untilNs < 0) {
            TimeUnit.NANOSECONDS.timedWait(this, Math.max(1, untilNs - System.nanoTime()));
        }
        soon = false;
        return !closed;
    }

    private void look() {
        StatusReply now = calls.call(Rpcs.STATUS, StatusRequest.getDefaultInstance());
        long nowMs = System.currentTimeMillis();
        events.onStatus(now);
        List<Concern> concerns = new ArrayList<>(new ClusterHealth(now).concerns());
        concerns.addAll(rows.auditAlerts(nowMs));
        concerns.addAll(QuotaReport.alerts(now));
        concerns.addAll(SessionReport.alerts(now));
        concerns.addAll(LogErrorAlerts.of(now, nowMs));
        unsent.addAll(alerts.onConcerns(concerns, nowMs));
        sendAlerts();
        var cluster = ClusterReport.of(now);
        long total = cluster.space().totalBytes();
        var point = new SpacePoint(nowMs / 1_000, cluster.space().usedBytes(), total);
        // The nodes report one after the other, and only their first heartbeat, which also names
        // their release, says which of them share a file system.
        if (total > 0 && now.getNodesList().stream().noneMatch(n -> n.getRelease().isEmpty())) {
            space.add(point);
        }
        var left = space.daysLeft(point);
        Map<String, Operations> operations = ClusterReport.operations(now.getOperationsList());
        publish(
                now,
                new View(
                        nowMs,
                        cluster,
                        operations,
                        left.isPresent() ? left.getAsDouble() : null,
                        events.latest()));
    }

    /**
     * Sends the pending alerts. Each one is recorded as undelivered until its delivery has
     * finished, so that a failover can repeat an alert but cannot lose one.
     */
    private void sendAlerts() {
        if (!unsent.isEmpty()) {
            saveAlerts();
        }
        for (Alert alert : unsent) {
            events.add((alert.over() ? "over: " : "alert: ") + alert.text());
            deliveries.keySet().removeIf(outdated -> outdated.key().equals(alert.key()));
            deliveries.put(alert, sender.send(alert));
        }
        unsent.clear();
        if (deliveries.values().removeIf(CompletableFuture::isDone)) {
            saveAlerts();
        }
    }

    /** Throws if the term has ended, which leaves the alerts to the next leader. */
    private void saveAlerts() {
        var undelivered = new ArrayList<>(deliveries.keySet());
        undelivered.addAll(unsent);
        try {
            rows.putSentAlerts(new SentAlerts(alerts.told(), undelivered));
        } catch (CompletionException e) {
            if (isEndOfTerm(e)) {
                throw e;
            }
            LOG.warn("Cannot save the sent alerts; a restart will repeat them: {}", e.getMessage());
        }
    }

    private static boolean isEndOfTerm(RuntimeException failure) {
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        return cause instanceof RpcException e && e.status() == RpcStatus.UNREACHABLE;
    }

    private synchronized void publish(StatusReply now, View next) {
        status = now;
        view = next;
        looks++;
        samples.addLast(new Sample(next.atMs, next.operations));
        if (samples.size() > SAMPLES_MAX) {
            samples.removeFirst();
        }
        notifyAll();
    }

    /** The status at the last poll. */
    synchronized StatusReply status() {
        return status;
    }

    /** The last hour, oldest first. */
    synchronized List<Sample> samples() {
        return List.copyOf(samples);
    }

    /** Used space, once an hour. */
    List<SpacePoint> spaceHistory() {
        return space.points();
    }

    /** Records an event and triggers an immediate poll. */
    synchronized void lookSoon(String event) {
        events.add(event);
        soon = true;
        notifyAll();
    }

    /** The result of a poll, with the number that a reader passes to {@link #awaitNext}. */
    record Look(long number, View view) {}

    /** Waits for a poll with a higher number than this. Returns null if the monitor is closed. */
    synchronized @Nullable Look awaitNext(long after) throws InterruptedException {
        while (!closed && (looks <= after || view == null)) {
            wait();
        }
        return closed || view == null ? null : new Look(looks, view);
    }

    @Override
    public synchronized void close() {
        closed = true;
        notifyAll();
    }
}
