package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.nio.file.Path;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.cluster.SimulatedCluster.Finished;
import org.keelfs.it.system.host.VirtualDisk;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.workload.Administrator;
import org.keelfs.report.ClusterHealth;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * Three hosts, each with an SSD (node1 to node3) and an HDD (node4 to node6). Where the data is
 * comes from the nodes' own counts and from {@code keelfs layout}, not from the search that moves
 * it.
 */
@Tag(Tags.FAULTS)
final class DiskClassScenesTest {
    private static final String HOSTS =
            "nodes=6 metadata.heartbeat=500ms"
                    + " node1.disk-class=ssd node2.disk-class=ssd node3.disk-class=ssd"
                    + " node4.disk-class=hdd node5.disk-class=hdd node6.disk-class=hdd"
                    + " node4.hostname=node1 node5.hostname=node2 node6.hostname=node3";
    private static final String QUIET = HOSTS + " programs=0";
    private static final long GIB = 1L << 30;

    private static ServerHost node(Simulation run, int number) {
        return run.cluster().nodes().get(number - 1);
    }

    private static byte[] contents(int number) {
        return MountShell.bytes(number, 100 + 7_919 * number % 90_000);
    }

    private static void writeFiles(MountShell shell, int from, int to) {
        for (int i = from; i < to; i++) {
            shell.write("f" + i, 0, contents(i));
        }
    }

    private static void assertFiles(MountShell shell, int count) {
        for (int i = 0; i < count; i++) {
            assertArrayEquals(contents(i), shell.read("f" + i));
        }
    }

    /** The replicas and fragments on the live nodes of a class. */
    private static long stored(StatusReply status, String diskClass) {
        return status.getNodesList().stream()
                .filter(node -> node.getAlive() && node.getDiskClass().equals(diskClass))
                .mapToLong(NodeStatus::getChunks)
                .sum();
    }

    private static void awaitStored(Simulation run, long ssd, long hdd) {
        new ClusterWatch(run)
                .await(
                        ssd + " on SSDs and " + hdd + " on HDDs",
                        status -> stored(status, "ssd") == ssd && stored(status, "hdd") == hdd);
    }

    private static void assertSays(Simulation run, String command, String pattern) {
        String said = run.cluster().keelfs(command).output();
        assertTrue(Pattern.compile(pattern).matcher(said).find(), said);
    }

    private static void assertRefused(Simulation run, String command, String reason) {
        Finished refused = run.cluster().keelfs(command);
        assertTrue(refused.exitCode() != 0 && refused.output().contains(reason), refused::toString);
    }

    @Scene(QUIET)
    void rebalancingStaysWithinAClass(Simulation run) {
        run.cluster().require("volume set main --class SSD");
        // The SSDs are much fuller than the HDDs.
        for (int i = 1; i <= 3; i++) {
            node(run, i).host().disk().setFreeBytes(VirtualDisk.PLENTY_BYTES / 2);
        }
        var shell = MountShell.on(run, 1);
        writeFiles(shell, 0, 60);
        VirtualTime.sleep(2 * S);
        ServerHost added = run.cluster().addNode();
        added.start();
        new ClusterWatch(run).await("seven nodes", status -> status.getNodesCount() == 7);
        VirtualTime.sleep(30 * S);
        awaitStored(run, 180, 0);

        run.cluster().require("node set node7 --class ssd");
        new ClusterWatch(run).awaitNode(added, "in use", node -> node.getChunks() > 0);
        VirtualTime.sleep(30 * S);
        awaitStored(run, 180, 0);
        assertSays(run, "status", "ssd +4 +4 .* 0 B\nhdd +3 +3 .* 0 B");
        assertSays(run, "layout /f1", "(node\\d:ssd,?){3}");
        assertFiles(MountShell.on(run, 2), 60);
    }

    @Scene(QUIET)
    void classesOfNodesAloneChangeNothing(Simulation run) {
        writeFiles(MountShell.on(run, 1), 0, 30);
        for (int i = 1; i <= 6; i++) {
            node(run, i).host().disk().setFreeBytes(VirtualDisk.PLENTY_BYTES / 2);
        }
        VirtualTime.sleep(2 * S);
        ServerHost added = run.cluster().addNode();
        added.start();
        new ClusterWatch(run).await("seven nodes", status -> status.getNodesCount() == 7);
        new ClusterWatch(run).awaitNode(added, "in use", node -> node.getChunks() > 0);
        assertEquals(0, run.cluster().status().getClassesCount());
    }

    @Scene(QUIET)
    void aLostSsdHealsOnAnHddAndComesBack(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var watch = new ClusterWatch(run);
        cluster.require("volume set main --class ssd");
        var shell = MountShell.on(run, 1);
        writeFiles(shell, 0, 20);
        try (var _ = run.faults().begin(FaultKind.KILL, node(run, 2))) {
            watch.awaitNode(node(run, 2), "down", node -> !node.getAlive());
            writeFiles(shell, 20, 25);
            awaitStored(run, 50, 25);
            watch.awaitReplicated();
            // Only the HDD of the same host keeps the chunks on three hosts.
            watch.awaitNode(node(run, 5), "the stand-in", node -> node.getChunks() == 25);
            watch.await(
                    "the alert",
                    status ->
                            new ClusterHealth(status)
                                    .attention()
                                    .toString()
                                    .contains("25 chunks cannot move to class ssd"));
        }
        watch.await("empty HDDs", status -> stored(status, "hdd") == 0);
        awaitStored(run, 75, 0);
        watch.awaitHealthy();
        assertFiles(MountShell.on(run, 2), 25);
    }

    @Scene(QUIET)
    void aFullClassFailsOrOverflows(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var watch = new ClusterWatch(run);
        var shell = MountShell.on(run, 1);
        // Nodes of one size count as one shared file system here.
        for (int i = 4; i <= 6; i++) {
            node(run, i).host().disk().setTotalBytes(8 * VirtualDisk.PLENTY_BYTES);
            node(run, i).host().disk().setFreeBytes(4 * VirtualDisk.PLENTY_BYTES);
        }
        VirtualTime.sleep(2 * S);
        long ofAll = shell.freeBytes();
        cluster.require("volume set main --class ssd");
        VirtualTime.sleep(2 * S);
        assertEquals(ofAll / 5.0, shell.freeBytes(), GIB);
        writeFiles(shell, 0, 5);
        VirtualDisk disk = node(run, 3).host().disk();
        try (var _ =
                run.faults()
                        .beginCustom(
                                FaultKind.FULL_DISK,
                                node(run, 3),
                                () -> disk.setFreeBytes(VirtualDisk.PLENTY_BYTES))) {
            disk.setFreeBytes(300L * MountShell.MIB);
            watch.await(
                    "a full class",
                    status -> status.getUnwritable().contains("volume main: class ssd: too few"));
            VirtualTime.sleep(3 * S);
            assertEquals(0, shell.freeBytes());
            assertEquals(
                    Errno.ENOSPC,
                    assertThrows(FailedCall.class, () -> shell.append("more", "x")).errno());
            shell.remove("more");
            assertSays(run, "status", "less than 10 % of class ssd is free");
            assertFalse(cluster.keelfs("status").output().contains("of all space"));

            cluster.require("volume set main --overflow hdd");
            VirtualTime.sleep(2 * S);
            assertEquals(ofAll, shell.freeBytes(), GIB);
            writeFiles(shell, 5, 15);
            awaitStored(run, 30, 15); // The older replicas leave the full node too.
            assertEquals("", cluster.status().getUnwritable());
        }
        awaitStored(run, 45, 0);
        watch.awaitHealthy();
        assertFiles(MountShell.on(run, 2), 15);
    }

    private static void setFreeOfSsds(Simulation run, long bytes) {
        for (int i = 1; i <= 3; i++) {
            node(run, i).host().disk().setFreeBytes(bytes);
        }
    }

    @Scene(QUIET)
    void existingChunksOverflowAndComeBackOnce(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        cluster.require("volume set main --class ssd");
        var shell = MountShell.on(run, 1);
        writeFiles(shell, 0, 10);
        cluster.require("snapshot create first");
        shell.write("f0", 0, contents(0));
        long total = cluster.status().getNodes(0).getTotalBytes();
        setFreeOfSsds(run, total / 50);
        VirtualTime.sleep(30 * S);
        awaitStored(run, 33, 0);

        setFreeOfSsds(run, total / 25);
        VirtualTime.sleep(2 * S);
        cluster.require("volume set main --overflow hdd");
        VirtualTime.sleep(30 * S);
        awaitStored(run, 33, 0);

        setFreeOfSsds(run, 200L * MountShell.MIB);
        awaitStored(run, 0, 33);
        byte[] longer = MountShell.bytes(1, MountShell.MIB);
        shell.write("f0", 0, longer);
        setFreeOfSsds(run, total / 25);
        for (int i = 0; i < 30; i++) {
            assertEquals(0, stored(cluster.status(), "ssd"));
            VirtualTime.sleep(S);
        }

        setFreeOfSsds(run, VirtualDisk.PLENTY_BYTES);
        awaitStored(run, 33, 0);
        assertArrayEquals(longer, MountShell.on(run, 2).read("f0"));
        assertArrayEquals(contents(0), MountShell.on(run, 2).read(".snapshots/first/f0"));
    }

    @Scene(QUIET)
    void aVolumeWithoutAClassIsRebalancedAcrossClasses(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        cluster.require("volume set main --class ssd");
        var shell = MountShell.on(run, 1);
        writeFiles(shell, 0, 10);
        cluster.require("snapshot create first");
        shell.write("f0", 0, contents(0));
        // The chunks of this volume are on the same three nodes, and have to stay there.
        Path password = cluster.files().password();
        cluster.require("volume create fast --class ssd --password-file " + password);
        cluster.require("put --volume fast " + password + " /stays");
        cluster.require("volume set main --class none");
        byte[] cold = MountShell.bytes(7, MountShell.MIB);
        shell.write("cold", 0, cold);
        cluster.require("pack run /cold --parity 2+1");
        assertSays(run, "layout /cold", "node\\d:ssd");

        setFreeOfSsds(run, VirtualDisk.PLENTY_BYTES / 2);
        awaitStored(run, 3, 36);
        for (int i = 0; i < 30; i++) {
            assertEquals(3, stored(cluster.status(), "ssd"));
            VirtualTime.sleep(S);
        }
        assertSays(run, "layout --volume fast /stays", "(node\\d:ssd,?){3}");
        cluster.require("volume remove fast --yes");
        assertFiles(MountShell.on(run, 2), 10);
        assertArrayEquals(cold, MountShell.on(run, 2).read("cold"));
    }

    @Scene(HOSTS + " servers=3")
    void aChangeEndsByItselfAfterAHundredKills(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var watch = new ClusterWatch(run);
        cluster.require("volume set main --class ssd");
        var shell = MountShell.on(run, 1);
        writeFiles(shell, 0, 150);
        shell.write("large", 0, MountShell.bytes(0, 5 * MountShell.MIB));
        shell.copy("large", "clone");
        shell.append("clone", "x");
        cluster.require("snapshot create first");
        shell.write("large", 9, contents(1));
        byte[] large = shell.read("large");
        var random = new SplittableRandom(VirtualTime.now());
        String wanted = "ssd";
        try (var _ = new BackgroundLoop(500 * MS, () -> run.applications().allow(2))) {
            for (int kills = 0; kills < 100; kills++) {
                // Each kill hits while chunks are on their way.
                for (StatusReply status = cluster.status();
                        status.getHealingChunks() == 0;
                        status = cluster.status()) {
                    if (status.getClassesList().stream()
                            .allMatch(
                                    each ->
                                            each.getMisplaced().getCounted()
                                                    && each.getMisplaced().getChunks() == 0)) {
                        wanted = wanted.equals("ssd") ? "hdd" : "ssd";
                        cluster.require("volume set main --no-wait --class " + wanted);
                    }
                    VirtualTime.sleep(200 * MS);
                }
                ServerHost victim =
                        kills % 5 == 0 ? cluster.leader() : node(run, 1 + random.nextInt(6));
                run.faults()
                        .begin(kills % 2 == 0 ? FaultKind.KILL : FaultKind.POWER_CUT, victim)
                        .close();
                VirtualTime.sleep(S);
                watch.await(
                        "all nodes",
                        status -> status.getNodesList().stream().allMatch(NodeStatus::getAlive));
            }
        }
        String other = wanted.equals("ssd") ? "hdd" : "ssd";
        watch.await(
                "the end of the change",
                status ->
                        status.getClassesList().stream()
                                .allMatch(
                                        each ->
                                                each.getMisplaced().getCounted()
                                                        && each.getMisplaced().getChunks() == 0));
        // A node learns from its next report of a replica whose deletion it has missed.
        VirtualTime.sleep(660 * S);
        watch.await("nothing on " + other, status -> stored(status, other) == 0);
        var reader = MountShell.on(run, 2);
        assertFiles(reader, 150);
        assertArrayEquals(large, reader.read("large"));
        assertArrayEquals(
                MountShell.bytes(0, 5 * MountShell.MIB), reader.read(".snapshots/first/large"));
    }

    @Scene(QUIET)
    void aFamilyMovesToTheSnapshotClassOnceNoFileUsesIt(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        cluster.require("volume set main --class ssd --snapshot-class hdd");
        var shell = MountShell.on(run, 1);
        writeFiles(shell, 0, 3);
        cluster.require("snapshot create first");
        shell.remove("f0");
        shell.append("f1", "x");
        // The old chunk of f1 shares its sectors with the live one.
        awaitStored(run, 9, 3);
        VirtualTime.sleep(20 * S);
        awaitStored(run, 9, 3);
        shell.remove("f1");
        awaitStored(run, 3, 6);
        assertArrayEquals(contents(1), MountShell.on(run, 2).read(".snapshots/first/f1"));
        cluster.require("restore /f0 --from first --to /back");
        new ClusterWatch(run).await("the restored file", status -> stored(status, "ssd") == 6);
        assertSays(run, "layout /back", "(node\\d:ssd,?){3}");
    }

    @Scene(QUIET)
    void coldFilesArePackedOnAnotherClass(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var shell = MountShell.on(run, 1);
        byte[] cold = MountShell.bytes(7, MountShell.MIB);
        cluster.require("volume set main --class ssd");
        shell.write("older", 0, cold);
        cluster.require("pack run / --parity 2+1");
        awaitStored(run, 3, 0);

        shell.write("cold", 0, cold);
        shell.write("small", 0, contents(1));
        assertRefused(run, "pack rule / --parity 4+2 --class hdd", "class hdd: parity 4+2 needs 6");
        assertSays(
                run,
                "pack rule / --after 0s --parity 2+1 --class hdd",
                "survives the loss of only one");
        assertSays(run, "pack rule list", "hdd");
        assertSays(run, "pack run /", "1 chunk packed, .*\n1 pack moves to the class of its rule");
        assertFalse(cluster.require("pack run /").contains("to the class"));
        awaitStored(run, 3, 6);
        shell.write("cold", 0, Arrays.copyOf(cold, 10));
        assertSays(run, "layout /cold", "(node\\d:ssd,?){3} over (node\\d:hdd,?){3}");

        try (var _ = run.faults().begin(FaultKind.KILL, node(run, 6))) {
            awaitStored(run, 8, 4);
        }
        awaitStored(run, 6, 6);
        assertArrayEquals(cold, MountShell.on(run, 2).read("older"));
        assertArrayEquals(cold, MountShell.on(run, 2).read("cold"));
    }

    @Scene(QUIET + " private=1")
    void aUserCannotPackOnAFasterClass(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        MountShell.on(run, 1).write("cold", 0, MountShell.bytes(7, MountShell.MIB));
        assertRefused(run, "pack run / --parity 2+1 --class ssd", "only the role root");
        cluster.require("volume set main --class hdd");
        assertRefused(run, "pack run / --parity 2+1 --class ssd", "only the role root");
        cluster.require("volume set main --class ssd");
        cluster.require("pack run / --parity 2+1 --class ssd");
        awaitStored(run, 3, 0);
        cluster.require("pack run / --parity 2+1 --class hdd");
        awaitStored(run, 0, 3);
    }

    @Scene(QUIET)
    void aPausedChangeWaitsAndSaysSo(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        cluster.require("volume set main --class hdd");
        writeFiles(MountShell.on(run, 1), 0, 5);
        cluster.require("heal pause");
        cluster.require("volume set main --class ssd --no-wait");
        VirtualTime.sleep(10 * S);
        assertSays(run, "heal status", "healing is paused; .*\n5 chunks have to move to class ssd");
        awaitStored(run, 0, 15);
        cluster.require("heal resume");
        awaitStored(run, 15, 0);
        assertFalse(cluster.require("heal status").contains("to move"));
    }

    /** The run ends with a restore of the backup, all of whose replicas have moved since. */
    @Scene(HOSTS)
    void aBackupFromBeforeAChangeIsRestored(Simulation run) {
        run.cluster().require("volume set main --class ssd --snapshot-class hdd");
        writeFiles(MountShell.on(run, 1), 0, 10);
        run.applications().allow(100);
        assertTrue(run.applications().awaitBudget(0, 120 * S));
        run.administrator().run(Administrator.Task.BACKUP);
        assertTrue(run.administrator().hasBackup());
        run.cluster().require("volume set main --class hdd");
        new ClusterWatch(run).await("empty SSDs", status -> stored(status, "ssd") == 0);
    }

    @Scene(QUIET)
    void ordersThatCannotWorkAreRefused(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        assertRefused(run, "volume set main --class sdd", "'sdd' is not a disk class");
        assertRefused(run, "volume set main --class nvme", "no storage node has class nvme");
        assertRefused(run, "volume create fast --class nvme", "no storage node has class nvme");
        assertRefused(run, "volume set main --overflow hdd", "needs a volume with another class");
        assertRefused(
                run,
                "volume set main --class ssd --replicas 4",
                "class ssd has 3 nodes, and 4 replicas need 4");
        assertRefused(run, "volume set main", "give --replicas, --class");
        assertRefused(run, "pack run / --class hdd", "--class needs --parity");
        cluster.require("node set node3 --class hdd");
        cluster.require("node set node4 --class ssd");
        assertRefused(
                run, "volume set main --class ssd", "class ssd has 2 hosts, and 3 replicas need 3");
        cluster.require("node set node3 --class ssd");
        cluster.require("node set node4 --class hdd");
        assertEquals(0, cluster.status().getClassesCount());

        cluster.require("volume set main --class hdd");
        MountShell.on(run, 1).write("f", 0, MountShell.bytes(0, 2 * MountShell.MIB));
        assertSays(
                run,
                "volume set main --class ssd --dry-run",
                "2 chunks have to move: about 6.0 MiB");
        assertSays(run, "volume info main", "class: hdd");
        node(run, 1).stop();
        // A node keeps its class, whatever its configuration says later.
        cluster.require("node set node1 --class nvme");
        node(run, 1).start();
        new ClusterWatch(run).awaitNode(node(run, 1), "back", NodeStatus::getAlive);
        assertSays(run, "node list", "node1 .* nvme");
        assertSays(
                run,
                "node set node4 --class none",
                "volume main will use other classes too: class hdd has 2 nodes");
    }
}
