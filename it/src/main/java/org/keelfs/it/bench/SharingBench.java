package org.keelfs.it.bench;

import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Measures hosts that share a directory or a file, for {@code scripts/bench --sharing}, which
 * checks the arguments: {@code SharingBench ROUNDS SECONDS WARM_UP_SECONDS JOB,...
 * LABEL=MOUNT,MOUNT... ...}. Each mount of a file system stands for one host.
 *
 * <p>Each file system first repeats the selected {@link SharingJobs} as a warm-up, so that no job
 * is measured while the JVMs are still compiling. The table is that of {@link DirectoryBench}, and
 * its rates are those of all hosts together.
 */
public final class SharingBench {
    private SharingBench() {}

    /** Leaves its files in the mounts. */
    public static void main(String[] args) {
        int rounds = Integer.parseInt(args[0]);
        var jobs = new SharingJobs(Duration.ofSeconds(Long.parseLong(args[1])));
        var warmUp = Duration.ofSeconds(Long.parseLong(args[2]));
        List<String> wanted = List.of(args[3].split(","));
        List<BenchLine> lines =
                jobs.lines().stream().filter(line -> wanted.contains(line.name())).toList();
        List<BenchTarget> targets = Stream.of(args).skip(4).map(SharingBench::target).toList();

        Map<BenchLine, Map<String, Double>> cold = new HashMap<>();
        for (BenchTarget target : targets) {
            System.err.printf("warming up %s for %d s%n", target.label(), warmUp.toSeconds());
            BenchRounds.repeatFor(warmUp, () -> runOnce(lines, target, cold));
        }
        List<String> labels = targets.stream().map(BenchTarget::label).toList();
        System.out.println(DirectoryBench.head(labels));
        for (BenchLine line : lines) {
            var rates = BenchRounds.measure(line, targets, Duration.ZERO, rounds).rates();
            var result = new BenchRounds(cold.getOrDefault(line, Map.of()), rates);
            System.out.println(DirectoryBench.row(line, labels, result));
        }
    }

    private static BenchTarget target(String argument) {
        String[] halves = argument.split("=", 2);
        List<Path> mounts = Stream.of(halves[1].split(",")).map(Path::of).toList();
        return new BenchTarget(halves[0], mounts, Optional.empty());
    }

    /** Runs each job, and records its rate in {@code cold} if this was the target's first run. */
    private static void runOnce(
            List<BenchLine> lines, BenchTarget target, Map<BenchLine, Map<String, Double>> cold) {
        for (BenchLine line : lines) {
            BenchRounds.measure(line, List.of(target), Duration.ZERO, 1)
                    .medians()
                    .forEach(cold.computeIfAbsent(line, _ -> new HashMap<>())::putIfAbsent);
        }
    }
}
