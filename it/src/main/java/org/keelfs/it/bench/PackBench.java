package org.keelfs.it.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.keelfs.it.bench.BenchCluster.Cost;
import org.keelfs.it.bench.PackFigures.Outage;
import org.keelfs.it.bench.PackFigures.Transfer;

/**
 * Measures replicas, parity and LZ4 on one cluster, for {@code scripts/bench --report}: {@code
 * PackBench DIR SIZE_MIB ROUNDS}. The documents change only after a run without a failure.
 */
public final class PackBench {
    private static final String LZ4 = "--parity 4+2 --lz4";

    /**
     * The file that starts with three replicas. It is later erasure-coded (packed) and read while
     * nodes are lost.
     */
    private static final String EXISTING = "existing";

    private final long beganNs = System.nanoTime();
    private final BenchCluster cluster;
    private final BenchFile random;
    private final int rounds;

    private PackBench(BenchCluster cluster, BenchFile random, int rounds) {
        this.cluster = cluster;
        this.random = random;
        this.rounds = rounds;
    }

    public static void main(String[] args) throws IOException {
        Path checkout = Path.of(System.getProperty("keelfs.root", "."));
        Path work = Path.of(args[0]);
        int sizeMib = Integer.parseInt(args[1]);
        int rounds = Integer.parseInt(args[2]);
        BenchFile random = BenchFile.random(work.resolve("random"), sizeMib);
        var compressible =
                List.of(
                        BenchFile.sources(work.resolve("sources"), sizeMib, checkout),
                        BenchFile.programs(work.resolve("programs"), sizeMib));
        PackFigures figures;
        System.err.println("starting a cluster");
        try (var cluster = new BenchCluster(work, sizeMib)) {
            figures = new PackBench(cluster, random, rounds).measure(compressible);
        }
        boolean trained =
                System.getenv("KEELFS_CLASSPATH") == null
                        && Files.exists(checkout.resolve("target/aot/files.aot"));
        var report = new PackBenchReport(figures, sizeMib, rounds);
        System.out.print(
                report.write(checkout.resolve("docs"), Files.getFileStore(work).type(), trained));
    }

    private PackFigures measure(List<BenchFile> compressible) throws IOException {
        // Nothing is removed before the last transfer: freed space would falsify the growth of the
        // disks.
        step("warming up the servers");
        cluster.keelfs("volume create one --replicas 1");
        cluster.keelfs("volume create two --replicas 2");
        cluster.keelfs("put " + random.path() + " warm");
        cluster.awaitReplicated();
        cluster.get("warm", random);
        step("flame graphs");
        BenchFile profiled = compressible.getFirst();
        FlameGraph put =
                cluster.profile(
                        () -> cluster.keelfs("put %s profiled %s".formatted(profiled.path(), LZ4)));
        FlameGraph get = cluster.profile(() -> cluster.get("profiled", profiled));
        Cost empty = cluster.keelfs("put /dev/null empty");
        List<Transfer> transfers = new ArrayList<>();
        transfers.add(transfer("1 replica", random, "--volume one file", ""));
        transfers.add(transfer("2 replicas", random, "--volume two file", ""));
        transfers.add(transfer("3 replicas", random, EXISTING, ""));
        transfers.add(transfer("xor (2+1)", random, "xor", "--parity xor"));
        transfers.add(transfer("4+2", random, "parity", "--parity 4+2"));
        transfers.add(transfer("4+2 with LZ4", random, "lz4", LZ4));
        for (BenchFile file : compressible) {
            transfers.add(transfer("4+2 with LZ4", file, "lz4-" + file.path().getFileName(), LZ4));
        }
        step("reading replicas through the mount");
        double replicasSeconds = readClones(true);
        cluster.shell("rm warm profiled empty xor parity lz4*");
        cluster.keelfs("volume remove one --yes --force");
        cluster.keelfs("volume remove two --yes --force");
        cluster.awaitDeleted();
        step("packing");
        Cost packing = cluster.keelfs("pack run " + EXISTING + " --parity 4+2 --after 0s");
        cluster.awaitOnePackedFile();
        cluster.awaitDeleted();
        List<Outage> outages = List.of(outage(), outage("node1"), outage("node2", "node3"));
        step("reading the rebuilt fragments");
        cluster.lose(List.of("node4", "node5"));
        cluster.get(EXISTING, random);
        return new PackFigures(empty, transfers, packing, replicasSeconds, outages, put, get);
    }

    private Transfer transfer(String form, BenchFile file, String name, String options)
            throws IOException {
        step("put and get: " + form + ", " + file.kind());
        long diskBytes = cluster.diskBytes();
        Cost put = cluster.keelfs("put %s %s %s".formatted(file.path(), name, options));
        cluster.awaitReplicated();
        Cost get = cluster.get(name, file);
        return new Transfer(form, file.kind(), put, get, cluster.diskBytes() - diskBytes);
    }

    private Outage outage(String... nodes) throws IOException {
        step("nodes lost: " + nodes.length);
        cluster.lose(List.of(nodes));
        Cost get = cluster.get(EXISTING, random);
        double mountSeconds = readClones(nodes.length < 2);
        var healing =
                nodes.length == 0
                        ? new BenchCluster.Healing(0, 0)
                        : cluster.rebuild(List.of(nodes));
        return new Outage(get, mountSeconds, healing);
    }

    /**
     * The median time of a read through the mount. Caches belong to an inode, so a new clone has
     * nothing cached.
     *
     * @param warmUp whether the mount has yet to compile the code for this kind of read
     */
    private double readClones(boolean warmUp) throws IOException {
        double[] seconds = new double[rounds];
        for (int round = warmUp ? -1 : 0; round < rounds; round++) {
            cluster.shell("cp " + EXISTING + " clone; sync clone");
            seconds[Math.max(0, round)] = cluster.readCold("clone", random);
            cluster.shell("rm clone");
        }
        Arrays.sort(seconds);
        return seconds[rounds / 2];
    }

    private void step(String what) {
        System.err.printf("%3d s  %s%n", (System.nanoTime() - beganNs) / 1_000_000_000, what);
    }
}
