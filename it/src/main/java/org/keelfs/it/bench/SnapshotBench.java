package org.keelfs.it.bench;

import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Measures snapshots on a cluster of its own, for {@code scripts/bench --snapshots}: {@code
 * SnapshotBench DIR FILES ROUNDS}. Prints a table.
 */
public final class SnapshotBench {
    private static final Call ROOT = new Call(Caller.ROOT, 1, 0, true);
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int PER_DIRECTORY = 1_000;
    private static final int SNAPSHOTS = 24;
    private static final int CREATES_MAX = 5_000;
    private static final int CHUNK_BYTES = 64 << 20;

    /** The first writes after a snapshot belong to its cost. */
    private static final int FSYNCS_AFTER = 50;

    private final long beganNs = System.nanoTime();
    private final Cluster cluster;
    private final VolumeSnapshots snapshots;
    private final int rounds;

    /** The samples of each figure. */
    private final Map<String, List<Double>> figures = new LinkedHashMap<>();

    private SnapshotBench(Cluster cluster, VolumeSnapshots snapshots, int rounds) {
        this.cluster = cluster;
        this.snapshots = snapshots;
        this.rounds = rounds;
    }

    public static void main(String[] args) throws IOException {
        Path work = Path.of(args[0]);
        int files = Integer.parseInt(args[1]);
        try (Cluster cluster = BenchCluster.start(Cluster.builder().mounts(2), work)) {
            try (ClientStack client = open(cluster, "snapshots")) {
                var bench =
                        new SnapshotBench(cluster, client.snapshots(), Integer.parseInt(args[2]));
                bench.fill(files);
                bench.measureCreates(Math.min(files, CREATES_MAX));
                bench.measureFirstWrite();
                bench.measureBusy();
                bench.print(files);
            }
        }
    }

    private static ClientStack open(Cluster cluster, String name) {
        var settings =
                Map.of(
                        "KEELFS_STATE_DIR",
                        cluster.directory().resolveSibling(name).toString(),
                        "KEELFS_METRICS_PORT",
                        "0");
        return ClientStack.open(
                ConfigFile.load(cluster.config("mount1"), MountConfig.class, settings), name);
    }

    /** Makes empty files with a client in this JVM, which spares the calls through the kernel. */
    private void fill(int files) throws IOException {
        step("making %,d files".formatted(files));
        try (ClientStack client = open(cluster, "filler")) {
            FileSystem fs = client.fileSystem();
            for (int first = 0; first < files; first += PER_DIRECTORY) {
                InodeId directory =
                        fs.makeDirectory(ROOT, InodeId.ROOT, Name.of("d" + first), 0755)
                                .attributes()
                                .inode();
                for (int n = first; n < Math.min(files, first + PER_DIRECTORY); n++) {
                    var _ =
                            fs.makeNode(
                                    ROOT,
                                    directory,
                                    Name.of("f" + n),
                                    FileType.REGULAR.modeBits() | 0644,
                                    0);
                }
            }
            if (!client.flush().isEmpty()) {
                throw new IOException("the files were not saved");
            }
        }
        if (cluster.servers().status().getInodes() < files) {
            throw new IOException("the server lacks files");
        }
    }

    /**
     * Rounds with and without snapshots alternate, which cancels the warm-up. Both use one volume:
     * a snapshot of any volume costs all other volumes a little too.
     */
    private void measureCreates(int count) throws IOException {
        for (int round = 0; round <= rounds; round++) {
            step("creates, round " + round);
            double[] none = createRates("none" + round, 0, count);
            double[] many = createRates("many" + round, SNAPSHOTS, count);
            deleteAll();
            // The first round warms up the JVMs.
            for (int i = 0; round > 0 && i < 2; i++) {
                String where = i == 0 ? "an old directory" : "a new directory";
                note("creates/s in " + where + ", no snapshot", none[i]);
                note("creates/s in " + where + ", " + SNAPSHOTS + " snapshots", many[i]);
                note("the same against no snapshot, % (" + where + ")", 100 * many[i] / none[i]);
            }
        }
    }

    /**
     * Returns the creates per second in a directory that is in all snapshots, and in one that is in
     * none.
     */
    private double[] createRates(String name, int snapshotCount, int count) throws IOException {
        Path old = Files.createDirectory(cluster.mount().resolve(name));
        for (int i = 0; i < snapshotCount; i++) {
            Files.createFile(old.resolve("layer" + i));
            var _ = snapshots.create("");
        }
        return new double[] {
            createRate(old, count), createRate(Files.createDirectory(old.resolve("new")), count)
        };
    }

    /** Returns the creates per second, timed until the directory entries are durable. */
    private static double createRate(Path directory, int count) throws IOException {
        long sinceNs = System.nanoTime();
        for (int n = 0; n < count; n++) {
            Files.createFile(directory.resolve("f" + n));
        }
        try (var names = FileChannel.open(directory)) {
            names.force(true);
        }
        return DirectoryBench.perSecond(count, sinceNs);
    }

    private void measureFirstWrite() throws IOException {
        step("first writes");
        Path image = Files.write(cluster.mount().resolve("image"), new byte[CHUNK_BYTES]);
        try (var file = FileChannel.open(image, WRITE)) {
            file.force(true);
            for (int i = -rounds; i < 3 * rounds; i++) {
                var _ = snapshots.create("");
                long firstNs = BusyMount.writeNs(file, 0);
                long secondNs = BusyMount.writeNs(file, 1);
                if (i >= 0) {
                    note(
                            "first 4 KiB and fsync into a full chunk after a snapshot, ms",
                            firstNs / 1e6);
                    note("the next 4 KiB and fsync, ms", secondNs / 1e6);
                }
            }
        }
        deleteAll();
    }

    private void measureBusy() throws IOException {
        step("two busy mounts");
        try (var one = new BusyMount(cluster.mount(1).resolve("busy1"));
                var two = new BusyMount(cluster.mount(2).resolve("busy2"))) {
            var mounts = List.of(one, two);
            for (int i = 0; i < rounds; i++) {
                var _ = snapshots.create("");
                mounts.forEach(mount -> mount.awaitFsyncs(4 * FSYNCS_AFTER));
            }
            for (int i = 0; i < 3 * rounds; i++) {
                double _ = longestFsyncMs(mounts);
                note("longest write and fsync without a snapshot, ms", longestFsyncMs(mounts));
                note(
                        "a snapshot with two busy mounts, the call alone, ms",
                        ms(() -> snapshots.create("")));
                note("longest write and fsync around the call, ms", longestFsyncMs(mounts));
            }
            for (int i = 0; i < rounds; i++) {
                note(
                        "`keelfs snapshot create` with the start of its JVM, ms",
                        ms(() -> cluster.admin("snapshot", "create").orThrow()));
                note("longest write and fsync around the command, ms", longestFsyncMs(mounts));
            }
        }
    }

    /** Waits for some more writes, and returns the longest write and fsync since the last call. */
    private static double longestFsyncMs(List<BusyMount> mounts) {
        mounts.forEach(mount -> mount.awaitFsyncs(FSYNCS_AFTER));
        return mounts.stream().mapToDouble(BusyMount::takeLongestMs).max().orElseThrow();
    }

    private static double ms(Runnable action) {
        long sinceNs = System.nanoTime();
        action.run();
        return (System.nanoTime() - sinceNs) / 1e6;
    }

    private void deleteAll() {
        snapshots.list(false).getSnapshotsList().forEach(snapshots::delete);
        Cluster.await(
                TIMEOUT, "the deletion", () -> snapshots.list(false).getSnapshotsCount() == 0);
    }

    private void note(String name, double value) {
        figures.computeIfAbsent(name, _ -> new ArrayList<>()).add(value);
    }

    private void print(int files) {
        step("done");
        System.out.printf(
                Locale.ROOT,
                "| %,d files | median | min | max |%n| --- | --- | --- | --- |%n",
                files);
        figures.forEach(
                (name, values) -> {
                    List<Double> sorted = values.stream().sorted().toList();
                    System.out.printf(
                            Locale.ROOT,
                            "| %s | %,.1f | %,.1f | %,.1f |%n",
                            name,
                            sorted.get(sorted.size() / 2),
                            sorted.getFirst(),
                            sorted.getLast());
                });
    }

    private void step(String what) {
        System.err.printf("%3d s  %s%n", (System.nanoTime() - beganNs) / 1_000_000_000, what);
    }
}
