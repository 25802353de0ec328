package org.keelfs.client.mount;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.activity.Activity;
import org.keelfs.client.data.DataStatistics;
import org.keelfs.client.quorum.Distance;
import org.keelfs.client.quorum.NodeConnections;
import org.keelfs.client.quorum.RoundStatistics;
import org.keelfs.metrics.Latencies;
import org.keelfs.metrics.Meters;
import org.keelfs.metrics.Metric;
import org.keelfs.metrics.MetricsEndpoint;
import org.keelfs.metrics.RpcMetrics;
import org.keelfs.rpc.RpcStatistics;

/** Metrics of a mount for Prometheus. */
final class MountMetrics {
    private MountMetrics() {}

    /** Serves on 127.0.0.1. Null for port 0. Throws an FsException with a message of one line. */
    static @Nullable MetricsEndpoint serve(int port, Meters meters) {
        if (port == 0) {
            return null;
        }
        try {
            return new MetricsEndpoint(
                    new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
                    Executors.newThreadPerTaskExecutor(
                            Thread.ofVirtual().name("keelfs-metrics-", 0).factory()),
                    meters::scrape);
        } catch (IOException e) {
            throw new FsException(Errno.EBUSY, String.valueOf(e.getMessage()));
        }
    }

    static Meters of(
            RpcStatistics rpc,
            DataStatistics data,
            RoundStatistics rounds,
            NodeConnections nodes,
            Activity activity) {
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
