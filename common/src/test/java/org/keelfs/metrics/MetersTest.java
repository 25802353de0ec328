package org.keelfs.metrics;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.keelfs.metrics.Meters.Sample;

final class MetersTest {
    private static final Path FILES = Path.of("../scripts/monitoring");

    @Test
    void writesTheFormatOfPrometheus() {
        var meters = new Meters();
        var sync = new LatencyHistogram();
        sync.add(1_000_000);
        meters.histogram(Metric.STORE_FSYNC, sync);
        meters.counter(Metric.RPC_REQUESTS, () -> 7);
        // Two mounts may have one name while the server does not know that the old one is dead.
        meters.gauges(
                Metric.NODE_UP, () -> Stream.of(new Sample(0, "a\"b"), new Sample(1, "a\"b")));
        String text = meters.scrape();
        assertTrue(text.contains("# TYPE keelfs_store_fsync_seconds histogram"), text);
        assertTrue(text.contains("keelfs_store_fsync_seconds_bucket{le=\"0.001048576\"} 1"), text);
        assertTrue(text.contains("keelfs_store_fsync_seconds_bucket{le=\"+Inf\"} 1"), text);
        assertTrue(text.contains("keelfs_store_fsync_seconds_sum 0.001"), text);
        assertTrue(text.contains("keelfs_rpc_requests_total 7.0"), text);
        assertTrue(text.contains("keelfs_node_up{node=\"a\\\"b\"} 1.0"), text);
    }

    /** Rules and dashboards in scripts/monitoring name only metrics that exist. */
    @Test
    void filesForPrometheusAndGrafanaNameMetricsThatExist() throws IOException {
        Set<String> known = Stream.of(Metric.values()).map(Metric::id).collect(Collectors.toSet());
        for (String name : Set.of("alerts.yaml", "grafana.json")) {
            Set<String> named =
                    Pattern.compile("keelfs_[a-z0-9_]+")
                            .matcher(Files.readString(FILES.resolve(name)))
                            .results()
                            .map(
                                    found ->
                                            found.group()
                                                    .replaceAll("_(total|bucket|sum|count)$", ""))
                            .collect(Collectors.toCollection(TreeSet::new));
            assertTrue(named.size() > 5, name);
            named.removeAll(known);
            assertEquals(Set.of(), named, name);
        }
    }
}
