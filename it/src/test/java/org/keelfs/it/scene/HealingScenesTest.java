package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.FileTrees;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultInjector.Injected;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.cluster.SimulatedCluster.Finished;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualNetwork;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.report.ClusterHealth;
import org.keelfs.wire.proto.MetadataProto.NodeState;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;

/** Replicas move to other storage nodes, or change in number, while programs go on. */
@Tag(Tags.EXTENDED)
final class HealingScenesTest {
    private static final int SECTOR_BYTES = 4_096;

    /** The contents of a file that is one chunk. */
    private final byte[] chunk = MountShell.bytes(0, MountShell.MIB);

    /** The lines that {@link #appendLine} has synced. */
    private final StringBuilder log = new StringBuilder();

    private int lineCount;

    private static ServerHost node(Simulation run, int number) {
        return run.cluster().nodes().get(number - 1);
    }

    private static Path store(Simulation run, ServerHost node) {
        return run.cluster().files().data(node.toString());
    }

    /** Kills nodes. Unlike with the fault KILL, nothing starts them again. */
    private static void killForGood(Simulation run, List<ServerHost> nodes) {
        for (ServerHost node : nodes) {
            run.faults().beginCustom(FaultKind.PAUSE, node, node::kill).close();
        }
    }

    private static byte[] small(int number) {
        return MountShell.bytes(number, 100 + 3_000 * number);
    }

    private void appendLine(MountShell shell) {
        String line = ++lineCount + "\n";
        shell.append("log", line);
        log.append(line);
    }

    /**
     * The holder of node3's certificate starts two large stores in invented racks, and wipes all.
     */
    @Scene("programs=0 nodes=3 metadata.heartbeat=300ms")
    void oneCertificateNeverGetsTwoReplicas(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var shell = MountShell.on(run, 1);
        for (int i = 0; i < 6; i++) {
            shell.write("f" + i, 0, small(i));
        }
        for (int newest = 3; newest <= 4; newest++) {
            cluster.addLyingStore("node3", newest).start();
            VirtualTime.sleep(90 * S);
            assertSays(run, "status", "claims rack 'invented" + newest + "'");
            // Even an administrator who believes it gives it no second replica.
            cluster.require("node accept --id " + (newest + 1));
            VirtualTime.sleep(90 * S);
        }
        List<NodeStatus> stores = cluster.status().getNodesList();
        assertEquals(6, stores.stream().skip(2).mapToLong(NodeStatus::getChunks).sum());
        try (var _ = run.faults().begin(FaultKind.KILL, cluster.nodes().subList(2, 5))) {
            var reader = MountShell.on(run, 2);
            for (int i = 0; i < 6; i++) {
                assertArrayEquals(small(i), reader.read("f" + i));
            }
        }
    }

    /** Of three replicas two are lost, one after the other. Then a third node is silent. */
    @Scene("programs=0 nodes=5 metadata.heartbeat=300ms metadata.heal-after=2s")
    void twoNodesAreLostOneAfterTheOtherAndNoByteIs(Simulation run) throws IOException {
        SimulatedCluster cluster = run.cluster();
        var shell = MountShell.on(run, 1);
        byte[] big = MountShell.bytes(0, 2_500_000);
        shell.write("big", 0, big);
        for (int i = 0; i < 10; i++) {
            shell.write("rest" + i, 0, small(i));
            shell.write("old" + i, 0, small(10 + i));
        }
        // Only the snapshot keeps the chunks of the old files.
        cluster.require("snapshot create before");
        for (int i = 0; i < 5; i++) {
            shell.append("old" + i, "new");
            shell.remove("old" + (5 + i));
        }
        Runnable write =
                () -> {
                    appendLine(shell);
                    shell.write("over", 0, MountShell.bytes(lineCount, 100_000));
                };
        try (var _ = new BackgroundLoop(100 * MS, write)) {
            loseAndReplaceDisk(run, node(run, 1));
            // The next one is emptied first, and then it is lost without a wait.
            cluster.require("node drain node2");
            killForGood(run, List.of(node(run, 2)));
        }
        // Two of the three nodes that are left are a majority of every chunk.
        try (var _ = run.faults().begin(FaultKind.KILL, node(run, 3))) {
            var reader = MountShell.on(run, 2);
            assertArrayEquals(big, reader.read("big"));
            for (int i = 0; i < 10; i++) {
                assertArrayEquals(small(i), reader.read("rest" + i));
                assertArrayEquals(small(10 + i), reader.read(".snapshots/before/old" + i));
            }
            assertArrayEquals(MountShell.bytes(lineCount, 100_000), reader.read("over"));
            assertEquals(log.toString(), reader.text("log"));
        }
    }

    private static void loseAndReplaceDisk(Simulation run, ServerHost node) throws IOException {
        SimulatedCluster cluster = run.cluster();
        var watch = new ClusterWatch(run);
        try (var _ = run.faults().begin(FaultKind.KILL, node)) {
            watch.awaitNode(node, "lost", each -> ClusterHealth.state(each).startsWith("lost"));
            watch.await("healing", _ -> cluster.keelfs("heal status").exitCode() == ExitCode.OK);
            Finished status = cluster.keelfs("status");
            assertEquals(ExitCode.UNHEALTHY, status.exitCode(), status::toString);
            assertTrue(status.output().matches("(?s).*" + node + " [^\\n]* lost .*"));

            String number =
                    cluster.require("node list")
                            .replaceAll("(?s).*\\n(\\d+) +" + node + " .*", "$1");
            FileTrees.delete(store(run, node));
            Files.writeString(
                    cluster.files().directory().resolve("conf/" + node + ".yaml"),
                    "new-store: " + number + "\n",
                    StandardOpenOption.APPEND);
        }
        // The lost store goes by itself.
        watch.awaitNode(node, "one store", each -> each.getState() == NodeState.UP);
    }

    /**
     * The writer of a copy by reference dies before the copy is recorded OPEN (decision 0070). Its
     * replicas and those of its origin move to other nodes like all others.
     */
    @Scene("programs=0 nodes=5 metadata.heartbeat=300ms metadata.heal-after=5m")
    void aCopyThatNobodyOpenedIsNotLeftOnItsOldNodes(Simulation run) {
        var watch = new ClusterWatch(run);
        List<ServerHost> old = run.cluster().nodes().subList(0, 2);
        List<ServerHost> spare = run.cluster().nodes().subList(3, 5);
        Injected death;
        try (var _ = run.faults().begin(FaultKind.KILL, spare)) {
            spare.forEach(node -> watch.awaitNode(node, "down", each -> !each.getAlive()));
            createCopy(run);
            try (var _ = run.faults().begin(FaultKind.PAUSE, old)) {
                beginToWriteCopy(run, 1);
                death = run.faults().begin(FaultKind.KILL, run.cluster().mounts().getFirst());
            }
        }
        death.close();
        for (ServerHost node : old) {
            run.cluster().require("node drain " + node);
            killForGood(run, List.of(node));
        }
        // Whether the write got through does not matter.
        var reader = MountShell.on(run, 2);
        assertArrayEquals(chunk, reader.read("file"));
        assertArrayEquals(
                Arrays.copyOfRange(chunk, SECTOR_BYTES, chunk.length),
                reader.read("copy", SECTOR_BYTES, chunk.length));
    }

    /** Rule R11: what an evicted mount could still write is fenced before a file gives it up. */
    @Scene("programs=0 metadata.heal-after=5m")
    void aCopyThatNobodyOpenedKeepsItsBytesWhenItIsFenced(Simulation run) {
        var shell = MountShell.on(run, 1);
        createCopy(run);
        shell.process().link(shell.inode("copy"), InodeId.ROOT, Name.of("second"));
        shell.process().fsyncDirectory(InodeId.ROOT);

        Injected silence = run.faults().begin(FaultKind.PAUSE, run.cluster().nodes());
        Thread writer = beginToWriteCopy(run, 2);
        try (var _ = run.faults().begin(FaultKind.PAUSE, run.cluster().mounts().get(1))) {
            run.faults().begin(FaultKind.KILL, run.cluster().nodes()).close();
            silence.close();
            shell.remove("second");
            shell.process().fsyncDirectory(InodeId.ROOT);
            assertArrayEquals(chunk, shell.read("copy"));
        }
        assertTrue(VirtualTime.await(60 * S, () -> !writer.isAlive()));
    }

    /**
     * The truncation deletes the copy, and the chunk from which it is made, while the server is
     * recording the copy for a write-back.
     */
    @Scene("programs=0 servers=3 delay-us=1000 dirty-ms=20 sync-us=2000")
    void aTruncationDoesNotWaitForTheCopyThatItDeletes(Simulation run) {
        var shell = MountShell.on(run, 1);
        for (long delayNs = 10 * MS; delayNs < 30 * MS; delayNs += MS / 4) {
            shell.write("file", 0, chunk);
            shell.copy("file", "copy");
            try (Descriptor source = shell.open("file")) {
                source.truncate(0); // The copy now has the only reference to the chunk.
            }
            try (Descriptor copy = shell.open("copy")) {
                var _ = copy.write(0, new byte[SECTOR_BYTES], true);
                VirtualTime.sleep(delayNs);
                long startNs = VirtualTime.now();
                copy.truncate(0);
                copy.fsync(false);
                assertTrue(VirtualTime.now() - startNs < 2 * S, "after " + delayNs + " ns");
            }
        }
    }

    private void createCopy(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.write("file", 0, chunk);
        shell.copy("file", "copy");
        assertEquals(1, run.cluster().status().getChunks(), "both files have the same chunk");
    }

    /** Returns when the copy has a chunk of its own, whose seal finds no majority. */
    private static Thread beginToWriteCopy(Simulation run, int mount) {
        Runnable write =
                () -> {
                    try {
                        // A smaller write would have to read its sector, and no node answers.
                        MountShell.on(run, mount).write("copy", 0, new byte[SECTOR_BYTES]);
                    } catch (FailedCall _) {
                        // The mount has been killed or suspended.
                    }
                };
        Thread writer = Thread.startVirtualThread(write);
        new ClusterWatch(run).await("a chunk for the copy", status -> status.getChunks() == 2);
        return writer;
    }

    /** Each turn ends the epoch of the chunk, and at this rate a move takes many turns. */
    @Scene("programs=0 nodes=4 metadata.heartbeat=300ms metadata.heal-rate=2M")
    void aChunkMovesAlthoughTwoMountsWriteItInTurn(Simulation run) {
        var first = MountShell.on(run, 1);
        var second = MountShell.on(run, 2);
        var random = new SplittableRandom(1);
        first.write("shared", 0, chunk);
        try (var _ = new BackgroundLoop(40 * MS, () -> writeSector(first, 0, random));
                var _ = new BackgroundLoop(40 * MS, () -> writeSector(second, 1, random))) {
            // One of any two nodes has the chunk.
            for (String node : List.of("node1", "node2")) {
                run.cluster().require("node drain " + node);
                run.cluster().require("node drain --stop " + node);
            }
        }
        assertArrayEquals(chunk, first.read("shared"));
        assertArrayEquals(chunk, second.read("shared"));
    }

    /** Overwrites an even or an odd sector, both in the file and in {@link #chunk}. */
    private void writeSector(MountShell shell, int parity, SplittableRandom random) {
        int offset = (2 * random.nextInt(chunk.length / SECTOR_BYTES / 2) + parity) * SECTOR_BYTES;
        byte[] sector = MountShell.bytes(random.nextLong(), SECTOR_BYTES);
        shell.write("shared", offset, sector);
        System.arraycopy(sector, 0, chunk, offset, SECTOR_BYTES);
    }

    /** A node comes back when its chunk is on other nodes, and these have damaged it. */
    @Scene("programs=0 nodes=4 metadata.heartbeat=300ms metadata.heal-after=2s node.scrub=0d")
    void aLateNodeGivesBytesThatNobodyElseCanReadAndThenItsSpace(Simulation run) {
        var watch = new ClusterWatch(run);
        List<ServerHost> nodes = run.cluster().nodes();
        Predicate<ServerHost> holds = node -> StoreDamage.logBytes(store(run, node)) > chunk.length;
        MountShell.on(run, 1).write("big", 0, chunk);
        ServerHost late = nodes.stream().filter(holds).findFirst().orElseThrow();
        var reader = MountShell.on(run, 2);
        CompletableFuture<byte[]> read;
        try (var _ = run.faults().begin(FaultKind.KILL, late)) {
            watch.await("a new replica", _ -> nodes.stream().allMatch(holds));
            watch.awaitReplicated();
            nodes.stream()
                    .filter(member -> !member.equals(late))
                    .forEach(member -> StoreDamage.flip(store(run, member), SECTOR_BYTES));
            // The members notice one damaged sector. They must not lose all the others.
            read =
                    CompletableFuture.supplyAsync(
                            () -> reader.read("big", 99 * SECTOR_BYTES, SECTOR_BYTES),
                            Thread::startVirtualThread);
            VirtualTime.await(10 * S, read::isDone);
            assertTrue(!read.isDone() || read.isCompletedExceptionally(), "nobody can read it");
            VirtualTime.sleep(2 * S); // The members report the damage with their heartbeats.
        }
        VirtualTime.sleep(3 * S); // The status has no count of chunks before the first heartbeat.
        watch.awaitNode(late, "empty", each -> each.getAlive() && each.getChunks() == 0);
        assertArrayEquals(chunk, MountShell.on(run, 2).read("big"));
        assertTrue(VirtualTime.await(60 * S, read::isDone));
    }

    @Scene("programs=0 metadata.heartbeat=500ms metadata.heal-after=5m")
    @Tag(Tags.FAULTS)
    void replicasChangeFromOneToThreeToFiveToThree(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var watch = new ClusterWatch(run);
        cluster.require("volume set main --replicas 1 --yes");
        var shell = MountShell.on(run, 1);
        for (int i = 0; i < 12; i++) {
            shell.write("f" + i, 0, small(i));
        }
        shell.write("big", 0, chunk);
        shell.copy("big", "clone");
        shell.append("clone", "x");
        cluster.require("snapshot create first");
        List.of("f1", "f2", "f3", "f4").forEach(shell::remove);
        shell.append("big", "y");

        var writer = MountShell.on(run, 2);
        Runnable write =
                () -> {
                    appendLine(writer);
                    writer.write("new" + lineCount % 10, 0, small(0));
                };
        try (var _ = new BackgroundLoop(500 * MS, write)) {
            assertSays(run, "volume set main --replicas 5", "need 5 storage nodes");
            assertSays(run, "status", "volume main has 1 replica, and survives no lost node");
            changeReplicas(run, 3, cluster.leader());

            for (int i = 0; i < 4; i++) {
                cluster.addNode().start();
            }
            watch.await("seven nodes", status -> status.getNodesCount() == 7);
            changeReplicas(run, 5, node(run, 2));
            killForGood(run, List.of(node(run, 1), node(run, 3)));
            cluster.require("node remove node1");
            cluster.require("node remove node3");
            watch.awaitHealthy();
            assertEquals(ExitCode.USAGE, cluster.keelfs("volume set main --replicas 3").exitCode());
            changeReplicas(run, 3, node(run, 4));
        }
        try (var _ = run.faults().begin(FaultKind.KILL, node(run, 5))) {
            assertEquals(log.toString(), shell.text("log"));
            for (int i = 0; i < 12; i++) {
                assertArrayEquals(small(i), writer.read(".snapshots/first/f" + i));
            }
            assertArrayEquals(chunk, writer.read(".snapshots/first/big"));
            assertArrayEquals(shell.read("clone"), writer.read(".snapshots/first/clone"));
            watch.await(
                    "missing replicas",
                    status ->
                            new ClusterHealth(status).replicas().contains("have 2 of 3 replicas"));
        }
    }

    private static void assertSays(Simulation run, String command, String pattern) {
        String said = run.cluster().keelfs(command).output();
        assertTrue(Pattern.compile(pattern).matcher(said).find(), said);
    }

    @Scene("programs=0 mounts=1")
    void fewerReplicasKeepNoNodeUnderMaintenance(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var watch = new ClusterWatch(run);
        var shell = MountShell.on(run, 1);
        for (int i = 0; i < 12; i++) {
            shell.write("f" + i, 0, small(i));
        }
        cluster.require("node maintenance node2 --for 2h");
        cluster.require("node maintenance node3 --for 2h --force");
        cluster.require("volume set main --replicas 2 --yes --no-wait");
        VirtualTime.sleep(10 * S);
        assertSays(run, "status", "under maintenance: node2, node3");
        cluster.require("node maintenance node2 --for 1s --force");
        watch.await("two replicas", _ -> !cluster.keelfs("status").output().contains("changes to"));
        try (var _ = run.faults().begin(FaultKind.KILL, node(run, 3))) {
            var writes =
                    CompletableFuture.runAsync(
                            () -> {
                                for (int i = 0; i < 12; i++) {
                                    shell.append("f" + i, "x");
                                }
                            },
                            Thread::startVirtualThread);
            assertTrue(VirtualTime.await(20 * S, writes::isDone), "writes wait for node3");
            writes.join();
        }
    }

    /**
     * A database rewrites scattered pages faster than a node copies them over a slow network, so
     * all of them are left to the seal.
     */
    @Scene("programs=0 mounts=1 chunk-mib=32")
    void aBusyChunkGainsAReplicaOverASlowNetwork(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        cluster.require("volume set main --replicas 2 --yes");
        var shell = MountShell.on(run, 1);
        Runnable rewrite =
                () -> {
                    byte[] page = MountShell.bytes(++lineCount, SECTOR_BYTES);
                    try (Descriptor file = shell.open("db")) {
                        for (long at = 0; at < 32 * MountShell.MIB; at += 10 * SECTOR_BYTES) {
                            assertEquals(SECTOR_BYTES, file.write(at, page, true));
                        }
                        file.fsync(false);
                    }
                };
        rewrite.run();
        VirtualNetwork network = SeededScheduler.active().network();
        network.setTypicalDelay(30 * MS);
        Runnable repair = () -> network.setTypicalDelay(MS);
        try (var _ = run.faults().beginCustom(FaultKind.SLOW_DISK, cluster.leader(), repair);
                var _ = new BackgroundLoop(12 * S, rewrite)) {
            cluster.require("volume set main --replicas 3 --no-wait");
            for (int i = 0; cluster.keelfs("status").output().contains("changes to"); i++) {
                assertTrue(i < 40, () -> cluster.keelfs("status").output());
                VirtualTime.sleep(10 * S);
            }
        }
        try (var _ = run.faults().begin(FaultKind.KILL, node(run, 1))) {
            assertArrayEquals(
                    MountShell.bytes(lineCount, SECTOR_BYTES), shell.read("db", 0, SECTOR_BYTES));
        }
    }

    /** A snapshot and the restart of a server interrupt the change. */
    private static void changeReplicas(Simulation run, int replicas, ServerHost restarted) {
        SimulatedCluster cluster = run.cluster();
        var watch = new ClusterWatch(run);
        cluster.require("heal pause");
        cluster.require("volume set main --yes --no-wait --replicas " + replicas);
        var progress = Pattern.compile("changes to " + replicas + " replicas: [1-9].* left");
        watch.await("the change", _ -> progress.matcher(cluster.keelfs("status").output()).find());
        cluster.require("snapshot create " + restarted);
        cluster.require("heal resume");
        VirtualTime.sleep(500 * MS);
        run.faults().begin(FaultKind.KILL, restarted).close();
        watch.awaitHealthy();
        cluster.require("fsck");
    }

    @Scene("programs=0 metadata.heartbeat=500ms")
    void theLastReplicaIsScrubbedBeforeTheOthersGo(Simulation run) {
        var watch = new ClusterWatch(run);
        MountShell.on(run, 1).write("f", 0, chunk);
        VirtualTime.sleep(S); // The third replica may get its bytes after the fsync.
        watch.awaitHealthy();
        for (int i = 1; i <= 3; i++) {
            StoreDamage.flipBeforeEnd(store(run, node(run, i)), i * 250_000);
        }
        run.cluster().require("volume set main --replicas 1 --yes");
        assertArrayEquals(chunk, MountShell.on(run, 2).read("f"));
        run.cluster().require("fsck --deep");
        watch.awaitHealthy();
        assertSays(run, "status", "survives no lost node");
    }
}
