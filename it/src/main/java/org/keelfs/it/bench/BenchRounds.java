package org.keelfs.it.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;

/**
 * The rates of one line, for each target and round. Every target gets the same warm-up.
 *
 * @param cold the first rate of each target, from its warm-up; empty without a warm-up
 * @param cpuUs the CPU time of a target's daemons for one unit of the rate, where it is known
 */
record BenchRounds(
        Map<String, Double> cold,
        Map<String, List<Double>> rates,
        Map<String, List<Double>> cpuUs) {
    BenchRounds(Map<String, Double> cold, Map<String, List<Double>> rates) {
        this(cold, rates, new LinkedHashMap<>());
    }

    static BenchRounds measure(
            BenchLine line, List<BenchTarget> targets, Duration warmUp, int rounds) {
        Map<String, Double> cold = new HashMap<>();
        // A pause is longer than a useful warm-up, so all targets share one round instead.
        if (warmUp.isPositive() && line.pause().isPositive()) {
            cold.putAll(round(line, targets));
        } else {
            for (BenchTarget target : targets) {
                repeatFor(warmUp, () -> round(line, List.of(target)).forEach(cold::putIfAbsent));
            }
        }
        Map<String, List<Double>> rates = new LinkedHashMap<>();
        targets.forEach(target -> rates.put(target.label(), new ArrayList<>()));
        var order = new ArrayList<>(targets);
        for (int i = 0; i < rounds; i++) {
            Map<String, Double> round = round(line, order);
            rates.forEach((label, values) -> values.add(round.getOrDefault(label, Double.NaN)));
            // Rotate the order, because one system's background work slows down the next one.
            Collections.rotate(order, -1);
        }
        return new BenchRounds(cold, rates);
    }

    /**
     * Measures lines that build on each other. Each round runs all of them in a new directory.
     * Prints its progress to standard error.
     */
    static SequencedMap<BenchLine, BenchRounds> measureInOrder(
            List<BenchLine> lines, List<BenchTarget> targets, Duration warmUp, int rounds) {
        var all = new LinkedHashMap<BenchLine, BenchRounds>();
        lines.forEach(
                line -> all.put(line, new BenchRounds(new HashMap<>(), new LinkedHashMap<>())));
        for (BenchTarget target : lines.isEmpty() ? List.<BenchTarget>of() : targets) {
            System.err.println("warming up " + target.label());
            repeatFor(
                    warmUp,
                    () -> {
                        BenchTarget below = target.newDirectory();
                        all.forEach(
                                (line, sofar) ->
                                        round(line, List.of(below))
                                                .forEach(sofar.cold::putIfAbsent));
                        DirectoryBench.removeAll(below.here());
                    });
        }
        for (int i = 0; i < rounds; i++) {
            var order = new ArrayList<>(targets.stream().map(BenchTarget::newDirectory).toList());
            Collections.rotate(order, -i);
            String count = "round %d of %d".formatted(i + 1, rounds);
            all.forEach(
                    (line, sofar) ->
                            System.err.println(
                                    count + ", " + sofar.addRound(line, order, targets)));
        }
        return all;
    }

    /** Returns the line's name and the rates, in the order of the columns. */
    private String addRound(BenchLine line, List<BenchTarget> order, List<BenchTarget> columns) {
        Map<String, CpuMeter> meters = new HashMap<>();
        BenchLine.Preparation metered =
                target -> {
                    var meter =
                            new CpuMeter(
                                    target.pids().isEmpty() ? List.of() : target.processes("*"));
                    meters.put(target.label(), meter);
                    BenchLine.Measurement job = line.preparation().prepare(target);
                    return () -> meter.run(job);
                };
        Map<String, Double> round =
                round(
                        new BenchLine(
                                line.name(), line.title(), line.unit(), line.pause(), metered),
                        order);
        var progress = new StringBuilder(line.name() + ":");
        for (BenchTarget target : columns) {
            double rate = round.getOrDefault(target.label(), Double.NaN);
            double cores =
                    meters.get(target.label()) instanceof CpuMeter meter
                            ? meter.cores()
                            : Double.NaN;
            double perSecond = line.unit().equals("1/min") ? rate / 60 : rate;
            cold.putIfAbsent(target.label(), rate);
            rates.computeIfAbsent(target.label(), _ -> new ArrayList<>()).add(rate);
            cpuUs.computeIfAbsent(target.label(), _ -> new ArrayList<>())
                    .add(1e6 * cores / perSecond);
            progress.append(' ').append(DirectoryBench.figure(rate));
        }
        return progress.toString();
    }

    /** Runs the work at least once, unless the time is zero. */
    static void repeatFor(Duration time, Runnable work) {
        if (time.isZero()) {
            return;
        }
        long startNs = System.nanoTime();
        do {
            work.run();
        } while (System.nanoTime() - startNs < time.toNanos());
    }

    private static Map<String, Double> round(BenchLine line, List<BenchTarget> order) {
        Map<BenchTarget, BenchLine.Measurement> prepared = new LinkedHashMap<>();
        for (BenchTarget target : order) {
            try {
                prepared.put(target, line.preparation().prepare(target));
            } catch (IOException | UncheckedIOException e) {
                prepared.put(
                        target,
                        () -> {
                            throw e;
                        });
            }
        }
        SharedFiles.pause(line.pause());
        Map<String, Double> rates = new HashMap<>();
        prepared.forEach(
                (target, measurement) -> rates.put(target.label(), run(line, target, measurement)));
        return rates;
    }

    /**
     * Returns the rate, or NaN if the file system reports an error, so that the other lines still
     * run.
     */
    private static double run(
            BenchLine line, BenchTarget target, BenchLine.Measurement measurement) {
        try {
            return measurement.run();
        } catch (IOException | UncheckedIOException | CompletionException e) {
            System.err.printf("%s failed at %s: %s%n", line.name(), target.label(), e);
            return Double.NaN;
        }
    }

    Map<String, Double> medians() {
        Map<String, Double> medians = new LinkedHashMap<>();
        rates.forEach((label, values) -> medians.put(label, DirectoryBench.median(values)));
        return medians;
    }

    /** The median and the range of the ratios within each round. */
    String ratio(String label, String against) {
        List<Double> ours = Objects.requireNonNull(rates.get(label));
        List<Double> theirs = Objects.requireNonNull(rates.get(against));
        List<Double> ratios =
                IntStream.range(0, ours.size())
                        .mapToObj(i -> ours.get(i) / theirs.get(i))
                        .sorted()
                        .toList();
        double median = DirectoryBench.median(ratios);
        return Double.isNaN(median)
                ? "wrong"
                : String.format(
                        Locale.ROOT,
                        "%.2f (%.2f to %.2f)",
                        median,
                        ratios.getFirst(),
                        ratios.getLast());
    }
}
