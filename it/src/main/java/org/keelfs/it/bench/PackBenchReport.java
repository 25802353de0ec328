package org.keelfs.it.bench;

import com.google.errorprone.annotations.FormatMethod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.keelfs.it.bench.BenchCluster.Cost;
import org.keelfs.it.bench.PackFigures.Outage;
import org.keelfs.it.bench.PackFigures.Transfer;

/** Turns {@link PackFigures} into a section of docs/BENCHMARKS.md, and into plots. */
final class PackBenchReport {
    static final String TITLE = "## Parity and compression\n";

    /** The first report is put before this section. */
    private static final String NEXT_TITLE = "## Metadata failover\n";

    private static final double MIB = 1 << 20;

    private final PackFigures figures;
    private final int sizeMib;
    private final int rounds;
    private final StringBuilder text = new StringBuilder(TITLE);

    /** By the name of the file. */
    private final Map<String, String> plots = new LinkedHashMap<>();

    PackBenchReport(PackFigures figures, int sizeMib, int rounds) {
        this.figures = figures;
        this.sizeMib = sizeMib;
        this.rounds = rounds;
    }

    /**
     * Writes the section and the plots, and returns the section.
     *
     * @param fileSystem the type of the file system with the stores
     * @param trained whether the JVMs had the caches of scripts/train
     */
    String write(Path docs, String fileSystem, boolean trained) throws IOException {
        print(
                """

        `scripts/bench --report` wrote this section, and replaces it with each run. One host with %d cores and JDK %d ran
        six storage nodes, a metadata server, a mount and the commands. Stores and local files were on %s. Each file had %d MiB.
        Each read was verified against the SHA-256 of its source, outside the measured time.

        A command ran once. Its time includes the start of its JVM, %s the caches of `scripts/train`, and the login to the
        volume: a `put` of an empty file took %.1f s and %.1f s of CPU time. Larger files therefore reach higher throughputs.
        """,
                Runtime.getRuntime().availableProcessors(),
                Runtime.version().feature(),
                fileSystem,
                sizeMib,
                trained ? "with" : "without",
                figures.emptyPut().seconds(),
                figures.emptyPut().commandCpuSeconds());
        throughput();
        targets();
        compression();
        outages();
        profiles();
        for (Map.Entry<String, String> plot : plots.entrySet()) {
            Files.writeString(docs.resolve("images").resolve(plot.getKey()), plot.getValue());
        }
        Path page = docs.resolve("BENCHMARKS.md");
        Files.writeString(page, withSection(Files.readString(page), text.toString()));
        return text.toString();
    }

    /** The page with this section instead of the earlier one. */
    static String withSection(String page, String section) {
        int start = page.indexOf(TITLE);
        int end = start < 0 ? page.indexOf("\n" + NEXT_TITLE) : page.indexOf("\n## ", start);
        String rest = end < 0 ? "" : page.substring(end);
        String before =
                start < 0
                        ? page.substring(0, page.length() - rest.length()) + "\n"
                        : page.substring(0, start);
        return before + section + rest;
    }

    private void throughput() {
        print(
                """

        ### Throughput of put and get

        1 MB is 1,000,000 bytes. "On disk" is the growth of all nodes' directories by du(1), divided by the size of the file.

        | form | contents | put, MB/s | get, MB/s | on disk |
        | --- | --- | --- | --- | --- |
        """);
        var bars = new LinkedHashMap<String, Map<String, Double>>();
        for (Transfer each : figures.transfers()) {
            double put = sizeMib * MIB / 1e6 / each.put().seconds();
            double get = sizeMib * MIB / 1e6 / each.get().seconds();
            print(
                    "| %s | %s | %.0f | %.0f | %.2f |\n",
                    each.form(), each.contents(), put, get, onDisk(each));
            bars.put(name(each), Map.of("put, MB/s", put, "get, MB/s", get));
        }
        plot(
                "Throughput of put and get",
                "throughput",
                BarChart.of(List.of("put, MB/s", "get, MB/s"), bars, true));
    }

    private void targets() {
        print(
                """

        ### Packing, and reading through a mount

        `pack run` packs a file of random bytes from three replicas to 4+2, and reads each pack back. A read through the mount
        takes a new clone of this file in pieces of 1 MiB, so all bytes come from the nodes. The mount has read such a file before, and
        has compiled its code. The figure of a read is the median of %s.

        | job | MiB/s | required | goal |
        | --- | --- | --- | --- |
        """,
                rounds == 1 ? "one round" : rounds + " rounds");
        target("`pack run` to 4+2", figures.packing().seconds(), 40, "150");
        print("| read, 3 replicas | %.0f | | |\n", sizeMib / figures.replicasSeconds());
        target("read, 4+2", figures.outages().getFirst().mountSeconds(), 150, "as 3 replicas");
        target("read, 4+2, two nodes dead", figures.outages().getLast().mountSeconds(), 100, "-");
    }

    private void target(String job, double seconds, int required, String goal) {
        int rate = (int) (sizeMib / seconds);
        print(
                "| %s | %d | %d, %s | %s |\n",
                job, rate, required, rate >= required ? "met" : "**missed**", goal);
    }

    private void compression() {
        print(
                """

        ### Compression ratio against CPU time

        The source code is the Java files of this repository, and the programs are the native libraries of the JDK. Both are repeated
        to fill the file. That does not help LZ4, which sees 64 KiB at a time. The ratio compares the bytes on disk with those of
        4+2 without LZ4. CPU times are in ms per MiB of the file: first the command, then all servers together.

        | form | contents | on disk, MiB | compression ratio | CPU time of put | CPU time of get |
        | --- | --- | --- | --- | --- | --- |
        """);
        List<Transfer> packed =
                figures.transfers().stream().filter(each -> each.form().startsWith("4+2")).toList();
        var bars = new LinkedHashMap<String, Map<String, Double>>();
        List<String> systems = List.of("on disk, %", "put, ms/MiB", "get, ms/MiB");
        for (Transfer each : packed) {
            print(
                    "| %s | %s | %.1f | %.2f | %s | %s |\n",
                    each.form(),
                    each.contents(),
                    each.diskBytes() / MIB,
                    onDisk(packed.getFirst()) / onDisk(each),
                    cpuTimes(each.put()),
                    cpuTimes(each.get()));
            bars.put(
                    name(each),
                    Map.of(
                            systems.get(0),
                            100 * onDisk(each),
                            systems.get(1),
                            cpuMsPerMib(each.put()),
                            systems.get(2),
                            cpuMsPerMib(each.get())));
        }
        plot(
                "Space on disk, and CPU time of the command and the servers",
                "compression",
                BarChart.of(systems, bars, false));
    }

    private String cpuTimes(Cost cost) {
        return String.format(
                Locale.ROOT,
                "%.1f + %.1f",
                1e3 * cost.commandCpuSeconds() / sizeMib,
                1e3 * cost.serverCpuSeconds() / sizeMib);
    }

    private double cpuMsPerMib(Cost cost) {
        return 1e3 * (cost.commandCpuSeconds() + cost.serverCpuSeconds()) / sizeMib;
    }

    private void outages() {
        print(
                """

        ### Lost nodes

        Each pack of the file has one fragment on each node. Nodes are killed and lose their disks, and `get` starts at once. After the
        reads the nodes return with empty disks. The time of the rebuild runs from the start of `heal resume` to the last rebuilt fragment, at the
        default rate limit. It leaves out the wait before healing (`heal-after`, 5 minutes).

        | nodes lost | get, s | read through the mount, s | rebuild, s | rebuilt, MiB |
        | --- | --- | --- | --- | --- |
        """);
        var bars = new LinkedHashMap<String, Map<String, Double>>();
        List<String> systems = List.of("get, ms", "mount, ms", "rebuild, ms");
        for (int lost = 0; lost < figures.outages().size(); lost++) {
            Outage each = figures.outages().get(lost);
            print(
                    "| %d | %.1f | %.1f | %.1f | %.0f |\n",
                    lost,
                    each.get().seconds(),
                    each.mountSeconds(),
                    each.healing().seconds(),
                    each.healing().storedBytes() / MIB);
            bars.put(
                    "nodes lost: " + lost,
                    Map.of(
                            systems.get(0),
                            1e3 * each.get().seconds(),
                            systems.get(1),
                            1e3 * each.mountSeconds(),
                            systems.get(2),
                            1e3 * each.healing().seconds()));
        }
        plot(
                "Time of a get, of a read through the mount, and of the rebuild",
                "lost-nodes",
                BarChart.of(systems, bars, true));
    }

    private void profiles() {
        print(
                """

        ### Flame graphs

        The graphs show the CPU time of `put --parity 4+2 --lz4` and of `get` for the source code, in runs of their own under JFR. Native code and
        the kernel count for the Java method that called them. The JIT compilers, the garbage collector and the servers are not shown.
        Keelfs is orange, libraries are blue, and the JDK is grey. Open a picture by itself, and point at a box to see its full name and share.
        """);
        print("\n`put`:\n");
        plot("Flame graph of put", "put-flames", figures.putProfile().svg());
        print("\n`get`:\n");
        plot("Flame graph of get", "get-flames", figures.getProfile().svg());
    }

    private double onDisk(Transfer transfer) {
        return transfer.diskBytes() / MIB / sizeMib;
    }

    private static String name(Transfer transfer) {
        return transfer.form() + ", " + transfer.contents();
    }

    private void plot(String title, String name, String svg) {
        plots.put("packs-" + name + ".svg", svg);
        print("\n![%s](images/packs-%s.svg)\n", title, name);
    }

    @FormatMethod
    private void print(String format, Object... values) {
        text.append(String.format(Locale.ROOT, format, values));
    }
}
