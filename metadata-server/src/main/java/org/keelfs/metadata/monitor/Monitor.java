package org.keelfs.metadata.monitor;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.monitor.Alerts.Alert;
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
import org.keelfs.schema.MonitorTables.SpacePoint;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks at the cluster every few seconds, keeps the last hour, and sends alerts. One thread runs
 * it; the results may be read by any.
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
     * @param operations of all mounts, by kind
     * @param daysLeft until everything is full, if it goes on like this; null: not to be seen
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
    private final SpaceHistory space;
    private final ArrayDeque<Sample> samples = new ArrayDeque<>();
    private StatusReply status = StatusReply.getDefaultInstance();
    private @Nullable View view;
    private long looks;
    private boolean soon;
    private boolean closed;

    /**
     * @param rows say what earlier leaders have seen
     */
    public Monitor(OwnCalls calls, AlertSender sender, MonitorRows rows) {
        this.calls = calls;
        this.sender = sender;
        this.rows = rows;
        this.space = new SpaceHistory(rows);
        this.alerts = new Alerts(rows.sentAlerts(), System.currentTimeMillis());
    }

    /** Looks at the cluster until the monitor is closed. */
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
        List<Alert> due = alerts.onConcerns(concerns, nowMs);
        if (!due.isEmpty()) {
            saveAlerts();
        }
        for (Alert alert : due) {
            events.add((alert.over() ? "over: " : "alert: ") + alert.text());
            sender.send(alert);
        }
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
     * The row comes first, so an alert may be lost with the leader, but does not come twice. A
     * server whose term has ended leaves the alerts to the next leader.
     */
    private void saveAlerts() {
        try {
            rows.putSentAlerts(alerts.told());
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

    /** The state at the last look. */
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

    /** Something has changed: look again at once. */
    synchronized void lookSoon(String event) {
        events.add(event);
        soon = true;
        notifyAll();
    }

    /** The newest state that a reader of {@link #awaitNext} has. */
    record Look(long number, View view) {}

    /** Waits for a look after this one. Null: the monitor is closed. */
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
