package org.keelfs.it.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.keelfs.it.cluster.Shell;

/**
 * The microbenchmarks of {@link DirectoryBench}. Each one makes the files that it needs. Needs fio.
 */
final class BenchWorkloads {
    private static final Duration COMMAND_TIMEOUT = Duration.ofMinutes(5);
    private static final int SMALL_FILES = 2_000;
    private static final int SMALL_BYTES = 4096;

    private static final int THREADS = 4;

    /** This much of the big file fits into the cache of a mount. */
    private static final int CACHED_MIB = 128;

    private interface Workload {
        double run(BenchTarget target) throws IOException;
    }

    private interface SharedWorkload {
        double run(SharedFiles files) throws IOException;
    }

    private final int sizeMib;
    private final int seconds;
    private final ObjectMapper json = new ObjectMapper();

    /** The number of small files in each directory that has some for stat and unlink. */
    private final Map<Path, Integer> kept = new HashMap<>();

    /**
     * @param seconds how long a timed workload runs. Creates and concurrent appends end then at the
     *     latest.
     */
    BenchWorkloads(int sizeMib, int seconds) {
        this.sizeMib = sizeMib;
        this.seconds = seconds;
    }

    int sizeMib() {
        return sizeMib;
    }

    int seconds() {
        return seconds;
    }

    List<BenchLine> lines() {
        return Stream.of(bigFileLines(), smallFileLines(), sharedLines())
                .flatMap(List::stream)
                .toList();
    }

    private List<BenchLine> bigFileLines() {
        return List.of(
                line("read", "sequential read 1 MiB, cold cache", "MiB/s", this::readElsewhere),
                line(
                        "warm-read",
                        "sequential read 1 MiB, warm cache",
                        "MiB/s",
                        t -> cachedRead(t.here())),
                line(
                        "warm-random-read",
                        "random read 4 KiB, warm cache",
                        "IOPS",
                        t -> randomRead(t.here(), 1)),
                line(
                        "warm-random-read-4",
                        "random read 4 KiB, warm, 4 jobs",
                        "IOPS",
                        t -> randomRead(t.here(), THREADS)));
    }

    private List<BenchLine> smallFileLines() {
        return List.of(
                line("stat", "stat, kernel caches dropped", "ops/s", t -> stat(t.here(), true)),
                line("warm-stat", "stat, warm cache", "ops/s", t -> stat(t.here(), false)),
                line("unlink", "unlink", "ops/s", t -> remove(t.here())));
    }

    private List<BenchLine> sharedLines() {
        return List.of(
                new BenchLine(
                        "shared-late-read",
                        "cross-mount read, after 10 s",
                        "ops/s",
                        Duration.ofSeconds(10),
                        t -> new SharedFiles(t).prepareRead()),
                shared("shared-list", "cross-mount readdir + stat", SharedFiles::list),
                shared("shared-overwrite", "cross-mount overwrite", SharedFiles::overwrite),
                line(
                        "fresh-file",
                        "cross-mount read, new 128 MiB file",
                        "MiB/s",
                        t -> new SharedFiles(t).readLarge()),
                shared("alternating-append", "shared append, alternating", SharedFiles::append),
                shared(
                        "concurrent-append",
                        "shared append, concurrent",
                        files -> files.appendAtOnce(deadlineNs())));
    }

    private static BenchLine line(String name, String title, String unit, Workload workload) {
        return new BenchLine(
                name, title, unit, Duration.ZERO, target -> () -> workload.run(target));
    }

    /** Both mounts take part. */
    private static BenchLine shared(String name, String title, SharedWorkload workload) {
        return line(name, title, "ops/s", target -> workload.run(new SharedFiles(target)));
    }

    private long deadlineNs() {
        return System.nanoTime() + Duration.ofSeconds(seconds).toNanos();
    }

    static String run(Path directory, List<String> command) throws IOException {
        Shell.Result result = Shell.run(directory, Map.of(), command, COMMAND_TIMEOUT);
        if (result.exitCode() != 0) {
            throw new IOException(command.getFirst() + " " + result);
        }
        return result.output();
    }

    // ---- big files, by fio ----

    private JsonNode fio(Path directory, int mib, String options) throws IOException {
        String command =
                "fio --name=b --filename=big --output-format=json --size=" + mib + "M " + options;
        String out = run(directory, List.of(command.split(" ")));
        return json.readTree(out.substring(out.indexOf('{'))).at("/jobs/0");
    }

    double sequentialWrite(Path d) throws IOException {
        Files.deleteIfExists(d.resolve("big"));
        return fio(d, sizeMib, "--rw=write --bs=1M --end_fsync=1").at("/write/bw").asDouble()
                / 1024;
    }

    /** Writes the big file if it is missing, because fio would create a sparse or shorter one. */
    private void ensureBigFile(Path d) throws IOException {
        if (!Files.exists(d.resolve("big"))) {
            double _ = sequentialWrite(d);
        }
    }

    double sequentialRead(Path d, int mib) throws IOException {
        dropCaches();
        return fio(d, mib, "--rw=read --bs=1M").at("/read/bw").asDouble() / 1024;
    }

    /**
     * Writes the file through one mount and reads it through the other, so that the data is not
     * cached.
     */
    private double readElsewhere(BenchTarget target) throws IOException {
        double _ = sequentialWrite(target.here());
        return sequentialRead(target.there(), sizeMib);
    }

    private void fillCache(Path d) throws IOException {
        ensureBigFile(d);
        double _ = sequentialRead(d, cachedMib());
    }

    private double cachedRead(Path d) throws IOException {
        fillCache(d);
        return sequentialRead(d, cachedMib());
    }

    private int cachedMib() {
        return Math.min(sizeMib, CACHED_MIB);
    }

    private double randomRead(Path d, int jobs) throws IOException {
        fillCache(d);
        dropCaches();
        // tmpfs supports O_DIRECT since Linux 6.6.
        String options =
                "--rw=randread --bs=4k --direct=1 --time_based --group_reporting --runtime="
                        + seconds
                        + " --numjobs="
                        + jobs;
        return fio(d, cachedMib(), options).at("/read/iops").asDouble();
    }

    /** Returns fio's figures of the writes. */
    JsonNode syncedWrite(Path d) throws IOException {
        ensureBigFile(d);
        String options = "--rw=randwrite --bs=4k --fdatasync=1 --time_based --runtime=" + seconds;
        return fio(d, sizeMib, options).path("write");
    }

    static void dropCaches() throws IOException {
        Path file = Path.of("/proc/sys/vm/drop_caches");
        if (Files.isWritable(file)) {
            Files.writeString(file, "3");
        }
    }

    // ---- small files ----

    /** Returns the number of new files. */
    private int fill(Path directory) throws IOException {
        byte[] content = new byte[SMALL_BYTES];
        long untilNs = deadlineNs();
        int made = 0;
        while (made < SMALL_FILES && untilNs - System.nanoTime() > 0) {
            Files.write(directory.resolve("f" + made++), content);
        }
        return made;
    }

    private int ensureSmallFiles(Path directory) throws IOException {
        Integer count = kept.get(directory);
        if (count == null) {
            count = fill(Files.createDirectories(directory));
            kept.put(directory, count);
        }
        return count;
    }

    private double stat(Path d, boolean cold) throws IOException {
        Path small = d.resolve("kept");
        int count = ensureSmallFiles(small);
        if (cold) {
            dropCaches();
        }
        long start = System.nanoTime();
        long bytes = 0;
        for (int i = 0; i < count; i++) {
            bytes += Files.size(small.resolve("f" + i));
        }
        return bytes == (long) count * SMALL_BYTES
                ? DirectoryBench.perSecond(count, start)
                : Double.NaN;
    }

    private double remove(Path d) throws IOException {
        Path small = d.resolve("kept");
        int count = ensureSmallFiles(small);
        kept.remove(small);
        long start = System.nanoTime();
        DirectoryBench.removeAll(small);
        return DirectoryBench.perSecond(count, start);
    }
}
