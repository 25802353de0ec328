package org.keelfs.metrics;

import java.util.Locale;
import java.util.Map;
import org.keelfs.metrics.Meters.Sample;
import org.keelfs.rpc.RpcStatistics;
import org.keelfs.rpc.Rpcs;

/** Registers the metrics of an RPC transport, which every kind of process exports. */
public final class RpcMetrics {
    private RpcMetrics() {}

    /** Registers the metrics. */
    public static void register(RpcStatistics rpc, Meters meters) {
        meters.gauge(Metric.RPC_CONNECTIONS, rpc::connections);
        meters.gauge(Metric.RPC_UNANSWERED, rpc::unansweredBytes);
        meters.counters(
                Metric.RPC_CALLS,
                () ->
                        Rpcs.all().stream()
                                .map(
                                        method ->
                                                new Sample(
                                                        rpc.calls(method),
                                                        method.name().toLowerCase(Locale.ROOT))));
        meters.counter(Metric.RPC_REQUESTS, rpc::requests);
        meters.counter(Metric.RPC_REFUSED, rpc::refused);
        meters.counter(Metric.RPC_BUSY, rpc::busy);
        meters.counters(
                Metric.RPC_BYTES, Meters.of(Map.of("in", rpc::bytesIn, "out", rpc::bytesOut)));
    }
}
