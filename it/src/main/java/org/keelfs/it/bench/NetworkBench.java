package org.keelfs.it.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.keelfs.it.bench.NetworkLine.MountVariant;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.FarNetwork;

/**
 * Measures mounts over slow and lossy links, for {@code scripts/bench --network}: {@code
 * NetworkBench DIR SECONDS,WARM_UP[,LINE...] ROUNDS}. Prints a table. All mounts share one remote
 * host and take turns. Each mount is reused for all links, so that its JVM is warm on the fast
 * ones.
 */
public final class NetworkBench {
    private final Cluster cluster;
    private final FarNetwork network;
    private final NetworkWorkloads workloads;
    private final Duration time;
    private final int rounds;
    private final Map<MountVariant, BenchTarget> mounts = new LinkedHashMap<>();

    private NetworkBench(Cluster cluster, FarNetwork network, Duration time, int rounds) {
        this.cluster = cluster;
        this.network = network;
        this.workloads = new NetworkWorkloads(network);
        this.time = time;
        this.rounds = rounds;
    }

    public static void main(String[] args) throws IOException {
        List<String> options = List.of(args[1].split(",", -1));
        Duration time = Duration.ofSeconds(Long.parseLong(options.get(0)));
        Duration warmUp = Duration.ofSeconds(Long.parseLong(options.get(1)));
        List<NetworkLine> lines =
                NetworkLine.all().stream()
                        .filter(line -> options.size() == 2 || options.contains(line.name()))
                        .toList();
        try (var network = FarNetwork.make();
                Cluster cluster =
                        BenchCluster.start(
                                Cluster.builder().setting("quic", "true").reachableFrom(network),
                                Path.of(args[0]))) {
            var bench = new NetworkBench(cluster, network, time, Integer.parseInt(args[2]));
            for (MountVariant variant :
                    lines.stream().flatMap(line -> line.mounts().stream()).distinct().toList()) {
                bench.start(variant);
            }
            System.out.println(
                    "| link | transport | relay | write, MiB/s | of the link | bytes sent for each byte | cold read, MiB/s | of the link | 4 KiB + fsync, files/s |");
            System.out.println("| --- ".repeat(9) + "|");
            lines.forEach(line -> bench.warmUpAndMeasure(line, warmUp));
        }
    }

    private void start(MountVariant variant) throws IOException {
        if (!network.useCongestionControl(variant.congestionControl())) {
            System.err.println(
                    "left out, because this kernel lacks the algorithm: " + variant.cells());
            return;
        }
        System.err.println("mounting: " + variant.cells());
        Path point = cluster.startFar("mount" + (mounts.size() + 2), network, variant.options());
        BenchTarget target = BenchTarget.create(variant.cells(), point + "," + cluster.mount());
        mounts.put(variant, target);
    }

    private void warmUpAndMeasure(NetworkLine line, Duration warmUp) {
        network.shape(line.shape());
        List<MountVariant> variants = line.mounts().stream().filter(mounts::containsKey).toList();
        for (String algorithm :
                variants.stream().map(MountVariant::congestionControl).distinct().toList()) {
            // A mount may open a connection at any time.
            boolean _ = network.useCongestionControl(algorithm);
            List<MountVariant> group =
                    variants.stream()
                            .filter(variant -> variant.congestionControl().equals(algorithm))
                            .toList();
            // A lossy link carries too little data for a warm-up, and is not CPU-bound.
            if (line.shape().lossPercent() == 0) {
                targets(group)
                        .forEach(
                                target ->
                                        BenchRounds.repeatFor(
                                                warmUp, () -> workloads.warmUp(target)));
            }
            measure(line, group);
        }
    }

    private void measure(NetworkLine line, List<MountVariant> variants) {
        Map<String, List<Double>> sent = new HashMap<>();
        Map<String, Double> writes =
                medians(
                        "write",
                        variants,
                        target -> {
                            int mib =
                                    NetworkWorkloads.mibFor(
                                            time, trial -> workloads.trialWrite(target, trial));
                            return () -> {
                                NetworkWorkloads.LargeWrite write =
                                        workloads.largeWrite(target, mib, line.quiet());
                                sent.computeIfAbsent(target.label(), _ -> new ArrayList<>())
                                        .add(write.sentPerByte());
                                return write.mibPerSecond();
                            };
                        });
        // The relay has no part in a read.
        List<MountVariant> readers =
                variants.stream().filter(variant -> variant.relay().equals("off")).toList();
        Map<String, Double> reads =
                medians(
                        "read",
                        readers,
                        target -> {
                            int mib =
                                    NetworkWorkloads.mibFor(
                                            time, trial -> workloads.coldRead(target, trial));
                            return () -> mib / workloads.coldRead(target, mib);
                        });
        Map<String, Double> small =
                medians(
                        "small files",
                        variants,
                        target -> () -> workloads.smallFiles(target, time.dividedBy(2)));
        writes.forEach(
                (label, write) -> {
                    Double read = reads.get(label);
                    System.out.printf(
                            "| %s | %s | %s | %s | %s | %s | %s | %s |%n",
                            line.title(),
                            label,
                            figure(write, 1),
                            line.share(write),
                            figure(
                                    DirectoryBench.median(
                                            sent.getOrDefault(label, List.of(Double.NaN))),
                                    2),
                            read == null ? "" : figure(read, 1),
                            read == null ? "" : line.share(read),
                            figure(small.getOrDefault(label, Double.NaN), 0));
                });
    }

    private Map<String, Double> medians(
            String name, List<MountVariant> variants, BenchLine.Preparation workload) {

        return BenchRounds.measure(
                        new BenchLine(name, name, "", Duration.ZERO, workload),
                        targets(variants),
                        Duration.ZERO,
                        rounds)
                .medians();
    }

    private List<BenchTarget> targets(List<MountVariant> variants) {
        return variants.stream()
                .map(variant -> Objects.requireNonNull(mounts.get(variant)))
                .toList();
    }

    private static String figure(double value, int decimals) {
        return Double.isNaN(value)
                ? "wrong"
                : String.format(Locale.ROOT, "%,." + decimals + "f", value);
    }
}
