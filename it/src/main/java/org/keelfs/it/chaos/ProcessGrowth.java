package org.keelfs.it.chaos;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.keelfs.it.cluster.Shell;

/**
 * Detects resource leaks by finding processes that keep growing. Because every JVM grows at first,
 * a resource is reported only if it grows from the first third of a process's samples to the
 * second, and again to the last. Used by one thread.
 */
final class ProcessGrowth {
    /** Each third has at least three samples, so its median ignores one peak. */
    static final int SAMPLES_MIN = 9;

    /** RocksDB's max_open_files on a metadata server. A node allows fewer. */
    static final int TABLE_FILES_MAX = 512;

    /** A class with less growth is not named. */
    private static final int CLASS_BYTES_MIN = 16 << 10;

    /**
     * The parallel collector leaves dead space in place even in a full collection, and the
     * histogram lists it under the classes FillerObject and FillerElement[]. That space is not
     * live.
     */
    private static final String FILLER = "jdk.internal.vm.Filler";

    private static final int CLASSES_MAX = 8;
    private static final Pattern HISTOGRAM_ROW =
            Pattern.compile("(?m)^ *\\d+: +\\d+ +(\\d+) +(\\S+)");

    /** The measured resources. */
    enum Resource {
        /**
         * The histogram is taken after a full collection. jcmd runs in its own session so that it
         * is not starved of CPU time.
         */
        LIVE_HEAP(
                "MiB of live heap",
                8,
                "setsid -w \"$JAVA_HOME/bin/jcmd\" -J-XX:TieredStopAtLevel=1 $pid GC.class_histogram"),
        /** Resident memory without mapped files, which the kernel can reclaim. */
        MEMORY("MiB of memory", 64, "awk '/^RssAnon/ { print int($2 / 1024) }' /proc/$pid/status"),
        THREADS("threads", 8, "ls /proc/$pid/task | wc -l"),
        /**
         * All descriptors except the {@link #TABLE_FILES}. A deleted table file that stays open is
         * counted here. Errors of the listing are ignored because a descriptor may be closed
         * concurrently; an empty listing fails the grep.
         */
        DESCRIPTORS(
                "file descriptors",
                16,
                "(ls -l /proc/$pid/fd 2>/dev/null || true) | grep -- '->' | grep -vc '[.]sst$'"),
        /** These grow with the database, up to {@link ProcessGrowth#TABLE_FILES_MAX}. */
        TABLE_FILES(
                "open table files",
                Integer.MAX_VALUE,
                "ls -l /proc/$pid/fd 2>/dev/null | grep -c '[.]sst$' || true");

        private final String unit;

        /** A growth up to this from one third to the next is noise. */
        private final int noise;

        private final String script;

        Resource(String unit, int noise, String script) {
            this.unit = unit;
            this.noise = noise;
            this.script = script;
        }
    }

    private record Life(String name, long pid) {}

    private final Map<Life, Map<Resource, List<Long>>> samples = new LinkedHashMap<>();

    /** Live bytes by class, for each sample. */
    private final Map<Life, List<Map<String, Long>>> histograms = new HashMap<>();

    /** Measures a JVM that runs. */
    void measure(String name, long pid) {
        var variables =
                Map.of("pid", Long.toString(pid), "JAVA_HOME", System.getProperty("java.home", ""));
        for (Resource resource : Resource.values()) {
            String value =
                    Shell.bash(Path.of("/"), variables, resource.script, ChaosCluster.STEP_TIMEOUT)
                            .orThrow();
            add(
                    name,
                    pid,
                    resource,
                    resource == Resource.LIVE_HEAP
                            ? addHistogram(name, pid, value) >> 20
                            : Long.parseLong(value.strip()));
        }
    }

    /** Takes the output of jcmd's GC.class_histogram. Returns the sum of its bytes. */
    long addHistogram(String name, long pid, String histogram) {
        Map<String, Long> bytes =
                HISTOGRAM_ROW
                        .matcher(histogram)
                        .results()
                        .collect(
                                Collectors.toMap(
                                        row -> row.group(2),
                                        row -> Long.parseLong(row.group(1)),
                                        Long::sum));
        if (bytes.isEmpty()) {
            throw new AssertionError("no histogram of " + name + ": " + histogram);
        }
        bytes.keySet().removeIf(type -> type.contains(FILLER));
        long sum = bytes.values().stream().mapToLong(Long::longValue).sum();
        bytes.values().removeIf(each -> each < CLASS_BYTES_MIN);
        histograms
                .computeIfAbsent(new Life(name, pid), _ -> new ArrayList<>())
                .add(new HashMap<>(bytes));
        return sum;
    }

    /**
     * The classes that have grown most from the second third to the last. A slow leak shows here
     * first.
     */
    private String growingClasses(Life life) {
        List<Map<String, Long>> all = histograms.getOrDefault(life, List.of());
        Map<String, List<Long>> byClass = new TreeMap<>();
        all.stream()
                .flatMap(each -> each.keySet().stream())
                .distinct()
                .forEach(
                        type ->
                                byClass.put(
                                        type,
                                        all.stream()
                                                .map(each -> each.getOrDefault(type, 0L))
                                                .toList()));
        ToLongFunction<Map.Entry<String, List<Long>>> growth =
                each -> median(each.getValue(), 2) - median(each.getValue(), 1);
        return byClass.entrySet().stream()
                .filter(each -> growth.applyAsLong(each) >= CLASS_BYTES_MIN)
                .sorted(Comparator.comparingLong(growth).reversed())
                .limit(CLASSES_MAX)
                .map(
                        each ->
                                "    %d, %d, %d KiB of %s\n"
                                        .formatted(
                                                median(each.getValue(), 0) >> 10,
                                                median(each.getValue(), 1) >> 10,
                                                median(each.getValue(), 2) >> 10,
                                                each.getKey()))
                .collect(Collectors.joining());
    }

    void add(String name, long pid, Resource resource, long value) {
        samples.computeIfAbsent(new Life(name, pid), _ -> new EnumMap<>(Resource.class))
                .computeIfAbsent(resource, _ -> new ArrayList<>())
                .add(value);
    }

    /**
     * Returns the medians of the thirds, as a line for each process that has lived long enough.
     *
     * @throws AssertionError if a process keeps growing
     */
    String check() {
        var text = new StringBuilder();
        var growing = new ArrayList<String>();
        samples.forEach(
                (life, resources) -> {
                    var figures = new ArrayList<String>();
                    resources.forEach(
                            (resource, values) -> {
                                if (values.size() >= SAMPLES_MIN) {
                                    long first = median(values, 0);
                                    long second = median(values, 1);
                                    long last = median(values, 2);
                                    figures.add(
                                            "%d, %d, %d %s"
                                                    .formatted(first, second, last, resource.unit));
                                    boolean steady =
                                            second - first > resource.noise
                                                    && last - second > resource.noise;
                                    if (steady
                                            || (resource == Resource.TABLE_FILES
                                                    && last > TABLE_FILES_MAX)) {
                                        growing.add(
                                                "%s keeps growing: %s %s"
                                                        .formatted(
                                                                life.name, values, resource.unit));
                                    }
                                }
                            });
                    if (!figures.isEmpty()) {
                        text.append("  %s: %s\n".formatted(life.name, String.join("; ", figures)));
                        text.append(growingClasses(life));
                    }
                });
        if (!growing.isEmpty()) {
            throw new AssertionError(String.join("\n", growing) + "\n" + text);
        }
        return text.isEmpty()
                ? "No process has lived long enough to judge its growth.\n"
                : "None of the long-lived processes keeps growing. The thirds of their lives:\n"
                        + text;
    }

    private static long median(List<Long> values, int third) {
        List<Long> part =
                values.subList(values.size() * third / 3, values.size() * (third + 1) / 3);
        return part.stream().sorted().toList().get(part.size() / 2);
    }
}
