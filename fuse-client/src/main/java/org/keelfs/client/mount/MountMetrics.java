package org.keelfs.client.mount;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.ThrottledLog;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.data.DataStatistics;
import org.keelfs.client.disk.DiskCache;
import org.keelfs.client.quorum.Distance;
import org.keelfs.client.quorum.NodeConnections;
import org.keelfs.client.quorum.RoundStatistics;
import org.keelfs.metrics.Latencies;
import org.keelfs.metrics.Meters;
import org.keelfs.metrics.Metric;
import org.keelfs.metrics.MetricsEndpoint;
import org.keelfs.metrics.RpcMetrics;
import org.keelfs.rpc.RpcStatistics;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Metrics of a mount for Prometheus. */
final class MountMetrics {
    private static final Logger LOG = LoggerFactory.getLogger(MountMetrics.class);
    private static final long RETRY_S = 2;

    private MountMetrics() {}

    /**
     * Serves the metrics on 127.0.0.1 as soon as the port is free. The previous mount keeps the
     * port for as long as it still serves a container.
     *
     * @param port the port, or 0 to serve no metrics
     * @return an action that stops the service
     */
    static Runnable serve(int port, Meters meters, ScheduledExecutorService timer) {
        if (port == 0) {
            return () -> {};
        }
        var endpoint = new CompletableFuture<MetricsEndpoint>();
        var log = new ThrottledLog(System::nanoTime, TimeUnit.HOURS.toNanos(1), LOG::warn);
        Runnable attempt =
                () -> {
                    try {
                        var opened =
                                new MetricsEndpoint(
                                        new InetSocketAddress(
                                                InetAddress.getLoopbackAddress(), port),
                                        Executors.newThreadPerTaskExecutor(
                                                Thread.ofVirtual()
                                                        .name("keelfs-metrics-", 0)
                                                        .factory()),
                                        meters::scrape);
                        if (!endpoint.complete(opened)) {
                            opened.close();
                        }
                    } catch (IOException e) {
                        log.say(port, e.getMessage() + "; the mount keeps trying");
                    }
                };
        attempt.run();
        var retries = timer.scheduleWithFixedDelay(attempt, RETRY_S, RETRY_S, TimeUnit.SECONDS);
        var _ = endpoint.whenComplete((_, _) -> retries.cancel(false));
        return () -> {
            if (!endpoint.cancel(false)) {
                endpoint.join().close();
            }
        };
    }

    static Meters of(
            RpcStatistics rpc,
            DataStatistics data,
            RoundStatistics rounds,
            NodeConnections nodes,
            Activity activity,
            @Nullable DiskCache disk) {
        var meters = new Meters();
        RpcMetrics.register(rpc, meters);
        meters.counters(
                Metric.MOUNT_RELAY,
                Meters.of(
                        Map.of(
                                "relayed",
                                nodes.relay()::relayedBytes,
                                "resent",
                                nodes.relay()::resentBytes)));
        if (disk != null) {
            meters.gauge(Metric.MOUNT_DISK_CACHED, () -> disk.status().usedBytes());
            meters.gauge(
                    Metric.MOUNT_DISK_FAILING, () -> disk.status().problem().isEmpty() ? 0 : 1);
            meters.counters(
                    Metric.MOUNT_DISK_READ,
                    Meters.of(
                            Map.of(
                                    "hit",
                                    () -> disk.status().hitBytes(),
                                    "miss",
                                    () -> disk.status().missedBytes())));
        }
        meters.gauge(Metric.MOUNT_DIRTY, data::dirtyBytes);
        meters.gauge(Metric.MOUNT_CACHED, data::cachedBytes);
        meters.counters(
                Metric.MOUNT_READS, Meters.of(Map.of("hit", data::hits, "miss", data::misses)));
        meters.counters(
                Metric.MOUNT_BYTES,
                Meters.of(
                        Map.of(
                                "read",
                                () -> activity.bytes(Activity.Kind.READ),
                                "write",
                                () -> activity.bytes(Activity.Kind.WRITE))));
        meters.histograms(
                Metric.MOUNT_OPERATIONS, byKind(Activity.Kind.values(), activity::latencies));
        meters.histograms(
                Metric.QUORUM_ROUND, byKind(RoundStatistics.Kind.values(), rounds::times));
        meters.counters(
                Metric.MOUNT_FETCHED,
                () ->
                        Stream.of(Distance.values())
                                .map(
                                        distance ->
                                                new Meters.Sample(
                                                        nodes.bytesFrom(distance),
                                                        distance.name().toLowerCase(Locale.ROOT))));
        return meters;
    }

    private static <K extends Enum<K>> Map<String, Supplier<Latencies>> byKind(
            K[] kinds, Function<K, Latencies> read) {
        var histograms = new TreeMap<String, Supplier<Latencies>>();
        for (K kind : kinds) {
            histograms.put(kind.name().toLowerCase(Locale.ROOT), () -> read.apply(kind));
        }
        return histograms;
    }
}
