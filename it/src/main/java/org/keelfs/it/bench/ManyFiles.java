package org.keelfs.it.bench;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import org.keelfs.it.cluster.Shell;

/**
 * Measures a cluster while it grows, for scripts/scale: {@code ManyFiles UP DIR SERVERS NODES FILES
 * [PICTURE]}. UP is the script that starts the cluster in DIR, with so many metadata SERVERS. Each
 * of the NODES has a replica of each file. The files are made through a mount. Each has 64 MiB and
 * one written sector. After each step all processes are killed and started again, so that their
 * caches are empty. Throws when a file is missing or wrong.
 */
public final class ManyFiles {
    private static final int FIRST_STEP = 10_000;
    private static final int PER_DIRECTORY = 1_000;
    private static final int FLAT_MAX = 1_000_000;
    private static final int PROGRESS_FILES = 50_000;
    private static final long FILE_BYTES = 64L << 20;
    private static final int SECTOR = 4096;
    private static final int SAMPLES = 1_000;
    private static final int LISTINGS = 9;
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    private final Path up;
    private final Path cluster;
    private final Path mount;
    private final String servers;
    private final String nodes;

    /** By the name of the figure, then by the number of files. */
    private final Map<String, Map<String, Double>> figures = new LinkedHashMap<>();

    private final Random random = new Random(1);
    private final List<String> steps = new ArrayList<>();

    private interface Action {
        void run(int number) throws IOException;
    }

    private ManyFiles(Path up, Path cluster, String servers, String nodes) {
        this.servers = servers;
        this.nodes = nodes;
        this.up = up;
        this.cluster = cluster;
        this.mount = cluster.resolve("mnt");
    }

    public static void main(String[] args) throws IOException {
        var run = new ManyFiles(Path.of(args[0]), Path.of(args[1]), args[2], args[3]);
        int files = Integer.parseInt(args[4]);
        run.start();
        for (int made = 0; made < files; ) {
            int next = (int) Math.min(files, Math.max(FIRST_STEP, 10L * made));
            run.step(made, next);
            made = next;
        }
        run.print();
        if (args.length > 5) {
            var chart = new BarChart(run.steps);
            run.figures.forEach(chart::add);
            Files.writeString(Path.of(args[5]), chart.svg());
        }
        run.oneDirectory(Math.min(files, FLAT_MAX));
    }

    private void step(int from, int to) throws IOException {
        steps.add(String.format(Locale.ROOT, "%,d", to));
        note("create, files/s", fill(from, to, this::make));
        note("memory of the mount, MiB", peakMib("mount1"));
        note("memory of a metadata server, MiB", peakMib("metadata*"));
        note("memory of a node, MiB", peakMib("node1"));
        awaitStored();
        kill();
        note("disk of a metadata server, MiB", number("du -sm data/metadata* | sort -rn"));
        note("disk of a node, MiB", number("du -sm data/node1"));
        long beganNs = System.nanoTime();
        start();
        check(to - 1);
        note("restart of everything after kill -9, s", (System.nanoTime() - beganNs) / 1e9);
        // Warm up. Otherwise the figures would measure the JIT compilers of the new JVMs.
        double _ =
                medianUs(
                        3 * SAMPLES,
                        Integer.MAX_VALUE,
                        n -> Files.exists(mount.resolve("absent" + n)));
        note("stat latency, us", medianUs(SAMPLES, to, n -> Files.size(file(n))));
        note("first read latency, us", medianUs(SAMPLES, to, this::check));
        Action listing = n -> list(directory(n * PER_DIRECTORY), PER_DIRECTORY);
        note("readdir of 1,000 entries, ms", medianUs(LISTINGS, to / PER_DIRECTORY, listing) / 1e3);
    }

    private void oneDirectory(int files) throws IOException {
        Path flat = Files.createDirectory(mount.resolve("flat"));
        double rate = fill(0, files, n -> Files.createFile(flat.resolve("f" + n)));
        kill();
        start();
        double seconds = medianUs(1, 1, _ -> list(flat, files)) / 1e6;
        System.out.printf(
                Locale.ROOT,
                "One directory of %,d empty files: %,.0f creates/s, listed in %.1f s by a mount of %.0f MiB.%n",
                files,
                rate,
                seconds,
                peakMib("mount1"));
    }

    /**
     * Creates files and returns the files per second, timed until their directory entries are
     * durable.
     */
    private double fill(int from, int to, Action make) throws IOException {
        long beganNs = System.nanoTime();
        for (int n = from; n < to; n++) {
            make.run(n);
            if ((n + 1) % PROGRESS_FILES == 0) {
                System.err.printf(
                        Locale.ROOT,
                        "%,d of %,d files after %.0f s%n",
                        n + 1,
                        to,
                        (System.nanoTime() - beganNs) / 1e9);
            }
        }
        try (var root = FileChannel.open(mount)) {
            root.force(true);
        }
        return DirectoryBench.perSecond(to - from, beganNs);
    }

    private Path directory(int file) {
        return mount.resolve("d" + file / PER_DIRECTORY);
    }

    private Path file(int number) {
        return directory(number).resolve("f" + number);
    }

    private void make(int number) throws IOException {
        if (number % PER_DIRECTORY == 0) {
            Files.createDirectory(directory(number));
        }
        try (var file = new RandomAccessFile(file(number).toFile(), "rw")) {
            file.seek(FILE_BYTES - SECTOR);
            file.write(ByteBuffer.allocate(SECTOR).putInt(~number).array());
        }
    }

    private void check(int number) throws IOException {
        try (var file = new RandomAccessFile(file(number).toFile(), "r")) {
            file.seek(FILE_BYTES - SECTOR);
            if (file.length() != FILE_BYTES || file.readInt() != ~number) {
                throw new IOException(file(number) + " is not what was written");
            }
        }
    }

    private static void list(Path directory, int expected) throws IOException {
        try (var names = Files.list(directory)) {
            long count = names.count();
            if (count != expected) {
                throw new IOException(directory + " has " + count + " names, not " + expected);
            }
        }
    }

    /** Median time of an action on different random numbers below {@code bound}, microseconds. */
    private double medianUs(int samples, int bound, Action action) throws IOException {
        int[] numbers = random.ints(0, bound).distinct().limit(Math.min(samples, bound)).toArray();
        long[] ns = new long[numbers.length];
        for (int i = 0; i < ns.length; i++) {
            long beganNs = System.nanoTime();
            action.run(numbers[i]);
            ns[i] = System.nanoTime() - beganNs;
        }
        Arrays.sort(ns);
        return ns[ns.length / 2] / 1e3;
    }

    private void start() {
        var command =
                List.of(
                        up.toString(),
                        "--dir",
                        cluster.toString(),
                        "--metadata",
                        servers,
                        "--nodes",
                        nodes,
                        "--replicas",
                        nodes);
        Shell.run(Path.of("/"), Map.of(), command, TIMEOUT).orThrow();
    }

    /** Stops the mount, which flushes all its data before it exits. */
    private void awaitStored() {
        end("TERM", "mount1");
    }

    private void kill() {
        end("KILL", "*");
    }

    /**
     * Sends a signal to those of the given processes that still run, and waits for them to exit.
     */
    private void end(String signal, String parts) {
        String script =
                """
                runs() { grep -qsF "$PWD/conf/" "/proc/$1/cmdline"; }
                for pid in $(cat pid/%s.pid); do
                    if runs $pid; then kill -%s $pid; fi
                    while runs $pid; do sleep 0.1; done
                done""";
        Shell.bash(cluster, Map.of(), script.formatted(parts, signal), TIMEOUT).orThrow();
    }

    /** The most resident memory of any of these parts since its start (proc(5)). */
    private double peakMib(String parts) {
        String script =
                "for pid in $(cat pid/%s.pid); do awk '/VmHWM/ {print $2}' /proc/$pid/status; done | sort -rn";
        return number(script.formatted(parts)) / 1024;
    }

    /** The first word that a script prints. */
    private double number(String script) {
        return Double.parseDouble(
                Shell.bash(cluster, Map.of(), script, TIMEOUT).orThrow().split("\\s", 2)[0]);
    }

    private void note(String name, double value) {
        figures.computeIfAbsent(name, _ -> new LinkedHashMap<>()).put(steps.getLast(), value);
        System.err.printf(Locale.ROOT, "%s files: %s: %,.0f%n", steps.getLast(), name, value);
    }

    private void print() {
        System.out.println("| files | " + String.join(" | ", steps) + " |");
        figures.forEach(
                (name, values) -> {
                    System.out.print("| " + name);
                    values.values()
                            .forEach(value -> System.out.printf(Locale.ROOT, " | %,.0f", value));
                    System.out.println(" |");
                });
    }
}
