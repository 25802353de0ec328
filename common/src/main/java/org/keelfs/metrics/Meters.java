package org.keelfs.metrics;

import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricMetadata;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.DoubleSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The registry of one process's metrics. Values are read only when Prometheus scrapes them, so they
 * cost nothing in between. One thread registers the metrics at startup, and any thread may read
 * them.
 */
public final class Meters {
    private static final double NS = 1e9;

    private final PrometheusRegistry registry = new PrometheusRegistry();

    /**
     * One value of a metric.
     *
     * @param labels values, in the order of the metric's labels
     */
    public record Sample(double value, List<String> labels) {
        public Sample(double value, String... labels) {
            this(value, List.of(labels));
        }
    }

    /** A value that goes up and down. */
    public void gauge(Metric metric, DoubleSupplier value) {
        gauges(metric, () -> Stream.of(new Sample(value.getAsDouble())));
    }

    /** Values that go up and down, by labels. The labels may change. */
    public void gauges(Metric metric, Supplier<Stream<Sample>> samples) {
        registry.register(
                () ->
                        new GaugeSnapshot(
                                new MetricMetadata(metric.id(), metric.help()),
                                points(
                                        metric,
                                        samples,
                                        (value, labels) ->
                                                new GaugeDataPointSnapshot(value, labels, null))));
    }

    /** A value that only grows. */
    public void counter(Metric metric, DoubleSupplier value) {
        counters(metric, () -> Stream.of(new Sample(value.getAsDouble())));
    }

    /** Values that only grow, by labels. */
    public void counters(Metric metric, Supplier<Stream<Sample>> samples) {
        registry.register(
                () ->
                        new CounterSnapshot(
                                new MetricMetadata(metric.id(), metric.help()),
                                points(
                                        metric,
                                        samples,
                                        (value, labels) ->
                                                new CounterDataPointSnapshot(
                                                        value, labels, null, 0))));
    }

    private static <P> List<P> points(
            Metric metric, Supplier<Stream<Sample>> samples, BiFunction<Double, Labels, P> point) {
        // Prometheus refuses two values with the same labels.
        var byLabels = new LinkedHashMap<List<String>, Sample>();
        samples.get().forEach(sample -> byLabels.put(sample.labels, sample));
        return byLabels.values().stream()
                .map(sample -> point.apply(sample.value, labels(metric, sample.labels)))
                .toList();
    }

    /** A histogram without labels. */
    public void histogram(Metric metric, LatencyHistogram histogram) {
        histograms(metric, Map.of("", histogram::read));
    }

    /** Histograms by the value of their only label. */
    public void histograms(Metric metric, Map<String, Supplier<Latencies>> histograms) {
        registry.register(
                () -> {
                    var snapshot =
                            HistogramSnapshot.builder().name(metric.id()).help(metric.help());
                    histograms.forEach(
                            (kind, histogram) -> {
                                List<String> values = kind.isEmpty() ? List.of() : List.of(kind);
                                snapshot.dataPoint(point(histogram.get(), labels(metric, values)));
                            });
                    return snapshot.build();
                });
    }

    private static HistogramSnapshot.HistogramDataPointSnapshot point(
            Latencies latencies, Labels labels) {
        var buckets = ClassicHistogramBuckets.builder();
        List<Long> counts = latencies.counts();
        for (int i = 0; i < counts.size(); i++) {
            boolean last = i == counts.size() - 1;
            buckets.bucket(
                    last ? Double.POSITIVE_INFINITY : Latencies.endNs(i) / NS, counts.get(i));
        }
        return HistogramSnapshot.HistogramDataPointSnapshot.builder()
                .classicHistogramBuckets(buckets.build())
                .sum(latencies.sumNs() / NS)
                .labels(labels)
                .build();
    }

    private static Labels labels(Metric metric, List<String> values) {
        return values.isEmpty() ? Labels.EMPTY : Labels.of(metric.labels(), values);
    }

    /** All values in the text format of Prometheus. */
    public String scrape() {
        var text = new ByteArrayOutputStream();
        try {
            PrometheusTextFormatWriter.create().write(text, registry.scrape());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return text.toString(StandardCharsets.UTF_8);
    }

    /** Turns a fixed map from label value to supplier into samples, for metrics with few labels. */
    public static Supplier<Stream<Sample>> of(Map<String, DoubleSupplier> values) {
        var sorted = new java.util.TreeMap<>(values);
        return () ->
                sorted.entrySet().stream()
                        .map(each -> new Sample(each.getValue().getAsDouble(), each.getKey()));
    }
}
