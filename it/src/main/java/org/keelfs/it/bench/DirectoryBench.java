package org.keelfs.it.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.keelfs.it.cluster.Shell;

/**
 * Measures directories side by side: {@code DirectoryBench [--rounds=N] [--size-mib=N]
 * [--picture=FILE] [--pids=DIR] [--warm=LABEL,...] [--only=REGEX] LABEL=DIR[,SAME]...}. Every
 * workload runs on each directory in turn, round after round, so that noise of the host affects all
 * of them. SAME is another mount of the directory's file system: this mount reads bytes that no
 * cache has, and both mounts share files ({@link SharedFiles}). Prints medians and their ratio to
 * the first directory. Higher is better; "wrong" stands for old bytes, lost lines or an error. With
 * {@code --pids}, a directory of pid files, it also prints the CPU time that these processes need
 * for work in the first directory. {@code --warm} names file systems in JVMs, which compile while
 * they work. They first repeat each workload for some seconds, and the first of these rounds is
 * printed as "cold". {@code --only} selects workloads by a part of their names. Needs fio and
 * sqlite3.
 */
public final class DirectoryBench {
    private static final Duration FIO_TIMEOUT = Duration.ofMinutes(5);
    private static final int SMALL_FILES = 2_000;
    private static final int SMALL_BYTES = 4096;
    private static final int SECONDS = 5;
    private static final int TRANSACTIONS = 500;
    private static final int THREADS = 4;
    private static final int LIFE_ROUNDS = 20;

    /** Enough for a GiB of large writes. */
    private static final Duration WARM_UP = Duration.ofSeconds(8);

    /** Mounts have sent everything by then, and nodes have dropped removed chunks. */
    private static final Duration LATE_WORK = Duration.ofSeconds(6);

    /** This much of the big file fits into the cache of a mount. */
    private static final int CACHED_MIB = 128;

    /** Runs once and returns a rate. */
    private interface Workload {
        double run(Path directory) throws IOException;
    }

    private interface SharedWorkload {
        double run(SharedFiles files) throws IOException;
    }

    private record Named(String name, String unit, Workload workload) {}

    private final int sizeMib;
    private final ObjectMapper json = new ObjectMapper();

    /** The same directories in other mounts. */
    private final Map<Path, Path> elsewhere;

    private DirectoryBench(int sizeMib, Map<Path, Path> elsewhere) {
        this.sizeMib = sizeMib;
        this.elsewhere = elsewhere;
    }

    public static void main(String[] args) throws IOException {
        int rounds = 3;
        int sizeMib = 512;
        String picture = "";
        String pids = "";
        Pattern only = Pattern.compile("");
        List<String> warmed = List.of();
        Map<String, Path> directories = new LinkedHashMap<>();
        Map<Path, Path> elsewhere = new HashMap<>();
        for (String arg : args) {
            String[] halves = arg.split("=", 2);
            if (halves.length != 2) {
                System.err.println(
                        "usage: DirectoryBench [--rounds=N] [--size-mib=N] [--picture=FILE]"
                                + " [--pids=DIR] [--warm=LABEL,...] [--only=REGEX] LABEL=DIR[,SAME]...");
                System.exit(2);
            } else if (halves[0].equals("--rounds")) {
                rounds = Integer.parseInt(halves[1]);
            } else if (halves[0].equals("--size-mib")) {
                sizeMib = Integer.parseInt(halves[1]);
            } else if (halves[0].equals("--picture")) {
                picture = halves[1];
            } else if (halves[0].equals("--only")) {
                only = Pattern.compile(halves[1]);
            } else if (halves[0].equals("--pids")) {
                pids = halves[1];
            } else if (halves[0].equals("--warm")) {
                warmed = List.of(halves[1].split(","));
            } else {
                String[] mounts = halves[1].split(",", 2);
                Path made = Files.createTempDirectory(Path.of(mounts[0]), "bench-");
                directories.put(halves[0], made);
                elsewhere.put(made, Path.of(mounts[mounts.length - 1]).resolve(made.getFileName()));
            }
        }
        try {
            // Leave out local directories: their long bars would make all others too small.
            var chart =
                    new BarChart(
                            directories.keySet().stream()
                                    .filter(
                                            label ->
                                                    !elsewhere.containsValue(
                                                            directories.get(label)))
                                    .toList());
            var bench = new DirectoryBench(sizeMib, elsewhere);
            bench.compare(directories, warmed, rounds, only, chart);
            if (!pids.isEmpty()) {
                bench.printCpuTimes(directories.values().iterator().next(), Path.of(pids));
            }
            if (!picture.isEmpty()) {
                Files.writeString(Path.of(picture), chart.svg());
            }
        } finally {
            directories.values().forEach(DirectoryBench::removeAll);
        }
    }

    private List<Named> workloads() {
        return List.of(
                new Named("sequential write 1 MiB, final fsync", "MiB/s", this::sequentialWrite),
                new Named("sequential read 1 MiB, cold cache", "MiB/s", this::readElsewhere),
                new Named("sequential read 1 MiB, warm cache", "MiB/s", this::cachedRead),
                new Named("random read 4 KiB, cold cache", "IOPS", this::randomReadElsewhere),
                new Named("random read 4 KiB, warm cache", "IOPS", d -> randomRead(d, 1)),
                new Named("random read 4 KiB, warm, 4 jobs", "IOPS", d -> randomRead(d, 4)),
                new Named("random write 4 KiB + fdatasync", "IOPS", this::syncedWrite),
                new Named("sqlite, synchronous=full", "tx/s", DirectoryBench::sqlite),
                new Named("create 4 KiB files", "ops/s", DirectoryBench::create),
                new Named("create 4 KiB files, 4 threads", "ops/s", DirectoryBench::createAtOnce),
                new Named("stat, kernel caches dropped", "ops/s", d -> stat(d, true)),
                new Named("stat, warm cache", "ops/s", d -> stat(d, false)),
                new Named("unlink", "ops/s", DirectoryBench::remove),
                shared("cross-mount read, new files", files -> files.read(Duration.ZERO)),
                shared("cross-mount read, after 10 s", files -> files.read(Duration.ofSeconds(10))),
                shared("cross-mount readdir + stat", SharedFiles::list),
                shared("cross-mount overwrite", SharedFiles::overwrite),
                shared("cross-mount unlink", SharedFiles::remove),
                new Named(
                        "cross-mount read, new 128 MiB file",
                        "MiB/s",
                        d -> new SharedFiles(d, elsewhere.getOrDefault(d, d)).readLarge()),
                shared("shared append, alternating", SharedFiles::append),
                shared("shared append, concurrent", SharedFiles::appendAtOnce),
                shared("shared directory, concurrent create", SharedFiles::create));
    }

    /** Both mounts take part. */
    private Named shared(String name, SharedWorkload workload) {
        return new Named(
                name, "ops/s", d -> workload.run(new SharedFiles(d, elsewhere.getOrDefault(d, d))));
    }

    /** Repeats a workload for a while. Returns the rate of its first round. */
    private static double warmUp(Named named, String label, Path directory) {
        long startNs = System.nanoTime();
        double first = run(named, label, directory);
        while (System.nanoTime() - startNs < WARM_UP.toNanos()) {
            double _ = run(named, label, directory);
        }
        return first;
    }

    private void compare(
            Map<String, Path> directories,
            List<String> warmed,
            int rounds,
            Pattern only,
            BarChart chart) {
        StringBuilder head = new StringBuilder(String.format("%-36s %-6s", "workload", "unit"));
        directories.keySet().forEach(label -> head.append(String.format(" %18s", label)));
        warmed.forEach(label -> head.append(String.format(" %18s", label + ", cold")));
        System.out.println(head);
        for (Named named : workloads()) {
            if (!only.matcher(named.name).find()) {
                continue;
            }
            Map<String, List<Double>> rates = new LinkedHashMap<>();
            var cold = new StringBuilder();
            for (String label : warmed) {
                double first = warmUp(named, label, Objects.requireNonNull(directories.get(label)));
                cold.append(String.format(Locale.ROOT, " %18.0f", first));
            }
            var order = List.copyOf(directories.entrySet());
            for (int round = 0; round < rounds; round++) {
                // The late work of one system slows down the next one. So the order changes.
                for (var d : round % 2 == 0 ? order : order.reversed()) {
                    rates.computeIfAbsent(d.getKey(), l -> new ArrayList<>())
                            .add(run(named, d.getKey(), d.getValue()));
                }
            }
            Map<String, Double> medians = new LinkedHashMap<>();
            rates.forEach((label, values) -> medians.put(label, median(values)));
            System.out.println(row(named, medians) + cold);
            chart.add(named.name + ", " + named.unit, medians);
        }
    }

    /** NaN when the file system answers with an error. The other workloads still run. */
    private static double run(Named named, String label, Path directory) {
        try {
            return named.workload.run(directory);
        } catch (IOException | UncheckedIOException e) {
            System.err.printf("%s failed at %s: %s%n", named.name, label, e);
            return Double.NaN;
        }
    }

    /** NaN when one round was wrong. */
    static double median(List<Double> rates) {
        return rates.contains(Double.NaN)
                ? Double.NaN
                : rates.stream().sorted().toList().get(rates.size() / 2);
    }

    private static String row(Named named, Map<String, Double> medians) {
        StringBuilder row = new StringBuilder(String.format("%-36s %-6s", named.name, named.unit));
        double first = 0;
        for (double median : medians.values()) {
            if (Double.isNaN(median)) {
                row.append(String.format(" %10s %-7s", "wrong", ""));
                continue;
            }
            first = first == 0 ? median : first;
            row.append(String.format(Locale.ROOT, " %10.0f x%-6.2f", median, median / first));
        }
        return row.toString();
    }

    // ---- CPU time ----

    /** The processes are warm by now. Each of these workloads returns a count, not a rate. */
    private void printCpuTimes(Path directory, Path pids) throws IOException {
        Path other = elsewhere.getOrDefault(directory, directory);
        Map<String, Workload> counted = new LinkedHashMap<>();
        counted.put(
                "a small file: made, read at another mount, removed",
                d -> new SharedFiles(d, other).live(LIFE_ROUNDS));
        counted.put(
                "a write of 1 MiB, fsync at the end",
                d -> {
                    double _ = sequentialWrite(d);
                    return sizeMib;
                });
        counted.put(
                "a read of 1 MiB, at another mount",
                _ -> {
                    double _ = sequentialRead(other, sizeMib);
                    return sizeMib;
                });
        counted.put("a write of 4 KiB with fdatasync", d -> syncedWrite(d) * SECONDS);
        System.out.println("CPU time of all processes, ms");
        for (var workload : counted.entrySet()) {
            SharedFiles.pause(LATE_WORK);
            long beforeNs = cpuNs(pids);
            double count = workload.getValue().run(directory);
            SharedFiles.pause(LATE_WORK);
            System.out.printf(
                    Locale.ROOT,
                    "%-52s %6.2f%n",
                    workload.getKey(),
                    (cpuNs(pids) - beforeNs) / count / 1e6);
        }
    }

    private static long cpuNs(Path pids) throws IOException {
        long ns = 0;
        try (var files = Files.newDirectoryStream(pids, "*.pid")) {
            for (Path file : files) {
                var process = ProcessHandle.of(Long.parseLong(Files.readString(file).strip()));
                ns += process.orElseThrow().info().totalCpuDuration().orElseThrow().toNanos();
            }
        }
        return ns;
    }

    // ---- big files, by fio ----

    private JsonNode fio(Path directory, String options) throws IOException {
        return fio(directory, sizeMib, options);
    }

    private JsonNode fio(Path directory, int mib, String options) throws IOException {
        String command =
                "fio --name=b --filename="
                        + directory.resolve("big")
                        + " --output-format=json --size="
                        + mib
                        + "M "
                        + options;
        String out = Shell.bash(directory, Map.of(), command, FIO_TIMEOUT).orThrow();
        return json.readTree(out.substring(out.indexOf('{'))).at("/jobs/0");
    }

    private double sequentialWrite(Path d) throws IOException {
        Files.deleteIfExists(d.resolve("big"));
        return fio(d, "--rw=write --bs=1M --end_fsync=1").at("/write/bw").asDouble() / 1024;
    }

    private double sequentialRead(Path d, int mib) throws IOException {
        dropCaches();
        return fio(d, mib, "--rw=read --bs=1M").at("/read/bw").asDouble() / 1024;
    }

    /** No cache has the bytes. */
    private double readElsewhere(Path d) throws IOException {
        double _ = sequentialWrite(d);
        return sequentialRead(elsewhere.getOrDefault(d, d), sizeMib);
    }

    /** The first pass fills the cache. */
    private double cachedRead(Path d) throws IOException {
        double _ = sequentialRead(d, cachedMib());
        return sequentialRead(d, cachedMib());
    }

    private int cachedMib() {
        return Math.min(sizeMib, CACHED_MIB);
    }

    /** No cache has the bytes: fio reads each block once. */
    private double randomReadElsewhere(Path d) throws IOException {
        double _ = sequentialWrite(d);
        dropCaches();
        String options = "--rw=randread --bs=4k --direct=1 --runtime=" + SECONDS;
        return fio(elsewhere.getOrDefault(d, d), options).at("/read/iops").asDouble();
    }

    private double randomRead(Path d, int jobs) throws IOException {
        double _ = sequentialRead(d, cachedMib());
        dropCaches();
        // tmpfs supports O_DIRECT since Linux 6.6.
        String options =
                "--rw=randread --bs=4k --direct=1 --time_based --group_reporting --runtime="
                        + SECONDS
                        + " --numjobs="
                        + jobs;
        return fio(d, cachedMib(), options).at("/read/iops").asDouble();
    }

    private double syncedWrite(Path d) throws IOException {
        String options = "--rw=randwrite --bs=4k --fdatasync=1 --time_based --runtime=" + SECONDS;
        return fio(d, options).at("/write/iops").asDouble();
    }

    private static double sqlite(Path d) throws IOException {
        Files.deleteIfExists(d.resolve("db"));
        String sql =
                "pragma synchronous=full; create table t(a);"
                        + "insert into t values(1);".repeat(TRANSACTIONS);
        long start = System.nanoTime();
        Shell.run(d, Map.of(), List.of("sqlite3", "db", sql), FIO_TIMEOUT).orThrow();
        return perSecond(TRANSACTIONS, start);
    }

    private static void dropCaches() throws IOException {
        Path file = Path.of("/proc/sys/vm/drop_caches");
        if (Files.isWritable(file)) {
            Files.writeString(file, "3");
        }
    }

    // ---- small files ----

    static double perSecond(int count, long sinceNs) {
        return count * 1e9 / (System.nanoTime() - sinceNs);
    }

    private static double create(Path d) throws IOException {
        Path small = d.resolve("small");
        removeAll(small);
        Files.createDirectory(small);
        byte[] content = new byte[SMALL_BYTES];
        long start = System.nanoTime();
        for (int i = 0; i < SMALL_FILES; i++) {
            Files.write(small.resolve("f" + i), content);
        }
        return perSecond(SMALL_FILES, start);
    }

    /** Each thread has a directory of its own. */
    private static double createAtOnce(Path d) throws IOException {
        List<Callable<Double>> threads = new ArrayList<>();
        for (int i = 0; i < THREADS; i++) {
            Path own = Files.createDirectories(d.resolve("threads").resolve("t" + i));
            threads.add(() -> create(own));
        }
        try (var pool = Executors.newFixedThreadPool(THREADS)) {
            long start = System.nanoTime();
            for (var done : pool.invokeAll(threads)) {
                done.get();
            }
            return perSecond(THREADS * SMALL_FILES, start);
        } catch (InterruptedException | ExecutionException e) {
            throw new IOException(e);
        } finally {
            removeAll(d.resolve("threads"));
        }
    }

    private static double stat(Path d, boolean cold) throws IOException {
        if (!Files.isDirectory(d.resolve("small"))) {
            double _ = create(d);
        }
        if (cold) {
            dropCaches();
        }
        long start = System.nanoTime();
        long bytes = 0;
        for (int i = 0; i < SMALL_FILES; i++) {
            bytes += Files.size(d.resolve("small").resolve("f" + i));
        }
        if (bytes != (long) SMALL_FILES * SMALL_BYTES) {
            throw new IllegalStateException(d + ": small files of " + bytes + " bytes");
        }
        return perSecond(SMALL_FILES, start);
    }

    private static double remove(Path d) throws IOException {
        if (!Files.isDirectory(d.resolve("small"))) {
            double _ = create(d);
        }
        long start = System.nanoTime();
        removeAll(d.resolve("small"));
        return perSecond(SMALL_FILES, start);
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
