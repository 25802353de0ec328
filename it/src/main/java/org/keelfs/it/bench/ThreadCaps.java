package org.keelfs.it.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Prints the throughput at which each kind of thread of a mount and of a node would fill a core:
 * {@code ThreadCaps LABEL DIR,SAME,PIDS MIB WARM_UP_SECONDS}. One mount writes four files at once,
 * and the other mount reads them. The figures come from CPU time, so the host may have fewer cores
 * than the JVMs assume. Each node must have a replica of every chunk.
 */
public final class ThreadCaps {
    private static final int FILES = 4;

    /** The unit of times in /proc (USER_HZ). */
    private static final int TICK_MS = 10;

    /** The places of utime and stime in a stat file, counted from the field after the name. */
    private static final int UTIME = 11;

    private static final int STIME = 12;

    /** A thread with less CPU time for a MiB allows over 400 Gbit/s, and is left out. */
    private static final double SHOWN_MS_MIN = 0.02;

    private static final String ROW = "%-8s %-16s %7s %12s %12s %8s%n";

    /** The CPU time of a thread. The kind is its name without numbers. */
    record ThreadTime(String kind, long ms) {
        /** Parses /proc/PID/task/TID/stat. The name may contain spaces and brackets. */
        static ThreadTime parse(String stat) {
            int end = stat.lastIndexOf(')');
            String kind =
                    stat.substring(stat.indexOf('(') + 1, end)
                            .replaceAll("[-#][-#0-9]*$|[0-9]+$", "");
            String[] fields = stat.substring(end + 2).split(" ", -1);
            return new ThreadTime(
                    kind,
                    (Long.parseLong(fields[UTIME]) + Long.parseLong(fields[STIME])) * TICK_MS);
        }
    }

    private final BenchTarget cluster;
    private final int sizeMib;

    private ThreadCaps(BenchTarget cluster, int sizeMib) {
        this.cluster = cluster;
        this.sizeMib = sizeMib;
    }

    /** Leaves its files in DIR. */
    public static void main(String[] args) throws IOException {
        var caps = new ThreadCaps(BenchTarget.create(args[0], args[1]), Integer.parseInt(args[2]));
        BenchRounds.repeatFor(Duration.ofSeconds(Long.parseLong(args[3])), caps::warmUp);
        caps.measure(true);
        caps.measure(false);
    }

    private void warmUp() {
        try {
            transfer(true);
            transfer(false);
            try (var files = Files.list(cluster.here())) {
                files.forEach(DirectoryBench::removeAll);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void transfer(boolean write) throws IOException {
        String command =
                "fio --name=f --bs=1M --size=%dM --numjobs=%d ".formatted(sizeMib, FILES)
                        + (write ? "--rw=write --end_fsync=1" : "--rw=read --allow_file_create=0 ");
        String _ =
                BenchWorkloads.run(
                        write ? cluster.here() : cluster.there(), List.of(command.split(" ")));
    }

    private void measure(boolean write) throws IOException {
        long mount = cluster.processes(write ? "mount1" : "mount2").getFirst();
        List<Long> nodes = cluster.processes("node*");
        SharedFiles.pause(CpuTimes.LATE_WORK);
        Map<Path, ThreadTime> before = threads(mount);
        for (long node : nodes) {
            before.putAll(threads(node));
        }
        transfer(write);
        List<ThreadTime> ofMount = spent(before, threads(mount));
        var ofNodes = new ArrayList<List<ThreadTime>>();
        for (long node : nodes) {
            ofNodes.add(spent(before, threads(node)));
        }
        List<ThreadTime> ofNode =
                Collections.max(ofNodes, Comparator.comparingLong(ThreadCaps::sum));
        // Each node stores all bytes, but sends only a part. Its share of the CPU time stands for
        // this part.
        double share =
                write
                        ? 1
                        : (double) sum(ofNode) / ofNodes.stream().mapToLong(ThreadCaps::sum).sum();
        int mib = FILES * sizeMib;
        System.out.printf(
                "%s: %d files are %s; CPU ms for each MiB of the process%n",
                cluster.label(), FILES, write ? "written" : "read at another mount");
        System.out.printf(
                ROW, "process", "kind of thread", "threads", "ms, all", "ms, busiest", "Gbit/s");
        System.out.print(table("mount", ofMount, mib) + table("node", ofNode, mib * share));
    }

    private static Map<Path, ThreadTime> threads(long pid) throws IOException {
        Map<Path, ThreadTime> threads = new HashMap<>();
        try (var tasks = Files.newDirectoryStream(Path.of("/proc/" + pid + "/task"))) {
            for (Path task : tasks) {
                try {
                    threads.put(task, ThreadTime.parse(Files.readString(task.resolve("stat"))));
                } catch (IOException e) {
                    // A thread may end after the listing.
                    if (Files.exists(task)) {
                        throw e;
                    }
                }
            }
        }
        return threads;
    }

    static List<ThreadTime> spent(Map<Path, ThreadTime> before, Map<Path, ThreadTime> after) {
        var spent = new ArrayList<ThreadTime>();
        after.forEach(
                (task, now) ->
                        spent.add(
                                new ThreadTime(
                                        now.kind,
                                        now.ms
                                                - before.getOrDefault(task, new ThreadTime("", 0))
                                                        .ms)));
        return spent;
    }

    private static long sum(List<ThreadTime> threads) {
        return threads.stream().mapToLong(ThreadTime::ms).sum();
    }

    /** One row for each kind of thread, with the lowest cap first. */
    static String table(String process, List<ThreadTime> threads, double mib) {
        var kinds =
                threads.stream()
                        .collect(
                                Collectors.groupingBy(
                                        ThreadTime::kind,
                                        Collectors.summarizingLong(ThreadTime::ms)));
        return kinds.entrySet().stream()
                .filter(kind -> kind.getValue().getMax() / mib >= SHOWN_MS_MIN)
                .sorted(Comparator.comparingLong(kind -> -kind.getValue().getMax()))
                .map(kind -> row(process, kind.getKey(), kind.getValue(), mib))
                .collect(Collectors.joining());
    }

    private static String row(String process, String kind, LongSummaryStatistics ms, double mib) {
        double busiestMs = ms.getMax() / mib;
        double gbitPerSecond = 8.0 * (1 << 20) / busiestMs / 1e6;
        return ROW.formatted(
                process,
                kind,
                ms.getCount(),
                String.format(Locale.ROOT, "%.2f", ms.getSum() / mib),
                String.format(Locale.ROOT, "%.2f", busiestMs),
                String.format(Locale.ROOT, "%.1f", gbitPerSecond));
    }
}
