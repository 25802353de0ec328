package org.keelfs.it.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Prints the CPU time that all daemons of a file system need for some kinds of work. */
final class CpuTimes {
    private static final int LIFE_ROUNDS_PER_SECOND = 4;

    /**
     * Time for background work to finish: mounts have flushed everything, and nodes have dropped
     * removed chunks.
     */
    static final Duration LATE_WORK = Duration.ofSeconds(6);

    /** Returns a count of operations, not a rate. */
    private interface Counted {
        double run(BenchTarget target) throws IOException;
    }

    private final Map<String, Counted> counted = new LinkedHashMap<>();

    CpuTimes(BenchWorkloads workloads) {
        int mib = workloads.sizeMib();
        counted.put(
                "a small file: made, read at another mount, removed",
                t -> new SharedFiles(t).live(LIFE_ROUNDS_PER_SECOND * workloads.seconds()));
        counted.put(
                "a write of 1 MiB, fsync at the end",
                t -> {
                    double _ = workloads.sequentialWrite(t.here());
                    return mib;
                });
        counted.put(
                "a read of 1 MiB, at another mount",
                t -> {
                    double _ = workloads.sequentialRead(t.there(), mib);
                    return mib;
                });
        counted.put(
                "a write of 4 KiB with fdatasync",
                t -> workloads.syncedWrite(t.here()).path("total_ios").asDouble());
    }

    void print(List<BenchTarget> clusters, Duration warmUp) throws IOException {
        for (BenchTarget cluster : clusters) {
            BenchRounds.repeatFor(warmUp, () -> runAll(cluster));
        }
        System.out.printf("%-52s", "CPU time of all processes, ms");
        clusters.forEach(cluster -> System.out.printf(" %8s", cluster.label()));
        System.out.println();
        SharedFiles.pause(LATE_WORK);
        for (var workload : counted.entrySet()) {
            long[] beforeNs = cpuNs(clusters);
            double[] counts = new double[clusters.size()];
            for (int i = 0; i < counts.length; i++) {
                counts[i] = workload.getValue().run(clusters.get(i));
            }
            SharedFiles.pause(LATE_WORK);
            long[] afterNs = cpuNs(clusters);
            System.out.printf("%-52s", workload.getKey());
            for (int i = 0; i < counts.length; i++) {
                System.out.printf(
                        Locale.ROOT, " %8.2f", (afterNs[i] - beforeNs[i]) / counts[i] / 1e6);
            }
            System.out.println();
        }
    }

    private void runAll(BenchTarget cluster) {
        try {
            for (Counted workload : counted.values()) {
                double _ = workload.run(cluster);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static long[] cpuNs(List<BenchTarget> clusters) throws IOException {
        long[] ns = new long[clusters.size()];
        for (int i = 0; i < ns.length; i++) {
            for (long pid : clusters.get(i).processes("*")) {
                ns[i] +=
                        ProcessHandle.of(pid)
                                .orElseThrow()
                                .info()
                                .totalCpuDuration()
                                .orElseThrow()
                                .toNanos();
            }
        }
        return ns;
    }
}
