package org.keelfs.it.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;

/**
 * Measures directories side by side for scripts/bench, which checks the arguments: {@code
 * DirectoryBench --rounds=N --size-mib=N --seconds=N --warm-up=SECONDS [--only=NAME,...]
 * [--picture=FILE] LABEL=DIR[,SAME[,PIDS]]...}. SAME is another mount of the directory's file
 * system, and PIDS has the pid files of its daemons.
 *
 * <p>Every workload runs on each directory in turn, round after round, so that noise of the host
 * affects all of them. The table has medians and their ratio to the first directory. Higher is
 * better; "wrong" stands for old bytes, lost lines or an error. The "first round" is that of the
 * first directory's warm-up. Each directory whose label starts with "old" adds a column that
 * compares the first directory with it, round by round.
 */
public final class DirectoryBench {
    private static final String OLD = "old";

    private DirectoryBench() {}

    /** Leaves its files in the directories. */
    public static void main(String[] args) throws IOException {
        Map<String, String> options = new HashMap<>();
        var targets = new ArrayList<BenchTarget>();
        for (String arg : args) {
            String[] halves = arg.split("=", 2);
            if (arg.startsWith("--")) {
                options.put(halves[0], halves[1]);
            } else {
                targets.add(BenchTarget.create(halves[0], halves[1]));
            }
        }
        ToIntFunction<String> number =
                name -> Integer.parseInt(Objects.requireNonNull(options.get(name), name));
        var workloads =
                new BenchWorkloads(number.applyAsInt("--size-mib"), number.applyAsInt("--seconds"));
        var warmUp = Duration.ofSeconds(number.applyAsInt("--warm-up"));
        String only = options.getOrDefault("--only", "jobs");
        Predicate<String> wanted = name -> List.of(only.split(",")).contains(name);
        List<BenchLine> lines =
                workloads.lines().stream().filter(line -> wanted.test(line.name())).toList();
        BarChart chart = chartOf(targets);
        List<String> labels = targets.stream().map(BenchTarget::label).toList();
        var jobs =
                new BenchJobs(
                        workloads.sizeMib(),
                        workloads.seconds(),
                        Files.createTempDirectory("jobs"));
        int count = number.applyAsInt("--rounds");
        var results =
                BenchRounds.measureInOrder(
                        jobs.lines(name -> wanted.test(name) || wanted.test("jobs")),
                        targets,
                        warmUp,
                        count);
        if (wanted.test("epochs")) {
            results.putAll(
                    BenchRounds.measureInOrder(
                            new EpochJobs(4 * workloads.sizeMib()).lines(),
                            targets,
                            warmUp,
                            count));
        }
        for (BenchLine line : lines) {
            System.err.println("measuring " + line.name());
            results.put(line, BenchRounds.measure(line, targets, warmUp, count));
        }
        if (!results.isEmpty()) {
            System.out.println(head(labels));
        }
        results.forEach(
                (line, rounds) -> {
                    System.out.println(row(line, labels, rounds));
                    chart.add(line.title() + ", " + line.unit(), rounds.medians());
                });
        printCpuTimes(results, labels);
        String picture = options.get("--picture");
        if (picture != null) {
            Files.writeString(Path.of(picture), chart.svg());
        }
        if (wanted.test("cpu")) {

            new CpuTimes(workloads)
                    .print(targets.stream().filter(t -> t.pids().isPresent()).toList(), warmUp);
        }
    }

    /** Leaves out local directories: their long bars would make all others too small. */
    private static BarChart chartOf(List<BenchTarget> targets) {
        return new BarChart(
                targets.stream()
                        .filter(t -> !t.here().equals(t.there()))
                        .map(BenchTarget::label)
                        .toList());
    }

    private static void printCpuTimes(Map<BenchLine, BenchRounds> results, List<String> labels) {
        String title =
                "\nCPU time of servers and mounts for each file, MiB or operation; lower is better\n";
        for (var result : results.entrySet()) {
            var times = new BenchRounds(Map.of(), result.getValue().cpuUs());
            if (times.medians().values().stream().anyMatch(Double::isFinite)) {
                BenchLine line = result.getKey();
                var inUs =
                        new BenchLine(
                                line.name(), line.title(), "us", line.pause(), line.preparation());
                System.out.println(title + row(inUs, labels, times).replace("wrong", "    -"));
                title = "";
            }
        }
    }

    static String head(List<String> labels) {
        var head = new StringBuilder(String.format("%-36s %-7s", "workload", "unit"));
        labels.forEach(label -> head.append(String.format(" %18s", label)));
        head.append(String.format(" %14s", "first round"));
        for (String old : oldLabels(labels)) {
            head.append(String.format("  %-22s", labels.getFirst() + "/" + old));
        }
        return head.toString().stripTrailing();
    }

    static String row(BenchLine line, List<String> labels, BenchRounds rounds) {
        var row = new StringBuilder(String.format("%-36s %-7s", line.title(), line.unit()));
        Collection<Double> medians = rounds.medians().values();
        double first = medians.iterator().next();
        for (double median : medians) {
            String ratio =
                    Double.isNaN(median / first)
                            ? ""
                            : String.format(Locale.ROOT, "x%.2f", median / first);
            row.append(String.format(" %10s %-7s", figure(median), ratio));
        }
        Double cold = rounds.cold().get(labels.getFirst());
        row.append(String.format(" %14s", cold == null ? "-" : figure(cold)));
        for (String old : oldLabels(labels)) {
            row.append(String.format("  %-22s", rounds.ratio(labels.getFirst(), old)));
        }
        return row.toString().stripTrailing();
    }

    private static List<String> oldLabels(List<String> labels) {
        return labels.stream().filter(label -> label.startsWith(OLD)).toList();
    }

    static String figure(double rate) {
        return Double.isNaN(rate)
                ? "wrong"
                : String.format(Locale.ROOT, rate < 10 ? "%.1f" : "%.0f", rate);
    }

    /** NaN when one round was wrong. */
    static double median(List<Double> rates) {
        List<Double> sorted = rates.stream().sorted().toList();
        return rates.contains(Double.NaN)
                ? Double.NaN
                : (sorted.get((sorted.size() - 1) / 2) + sorted.get(sorted.size() / 2)) / 2;
    }

    static double perSecond(int count, long sinceNs) {
        return count * 1e9 / (System.nanoTime() - sinceNs);
    }

    static void removeAll(Path directory) {
        if (!Files.exists(directory)) {
            return;
        }
        try (Stream<Path> paths = Files.walk(directory)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
