package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.base.FileTrees;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultInjector.Injected;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.cluster.SimulatedCluster.Finished;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualDisk;
import org.keelfs.it.system.host.VirtualHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.report.ClusterHealth;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * A server is slow, hung, full or behind, but not dead (Huang et al., "Gray Failure", 2017). While
 * only a minority is, no call fails, and none takes long.
 */
@Tag(Tags.EXTENDED)
final class GrayFailureScenesTest {
    /** The product's default for heal-after keeps the replicas on a degraded node. */
    private static final String ONE_SERVER = "programs=0 metadata.heal-after=5m";

    private static final String THREE_SERVERS = ONE_SERVER + " servers=3";
    private static final long CALL_MAX_NS = 10 * S;
    private static final long FAILURE_NS = 15 * S;
    private static final int BLOCK_BYTES = 4 * MountShell.KIB;
    private static final int TURN_BYTES = 256 * MountShell.KIB;
    private static final int FILE_BYTES = 2 * MountShell.MIB;

    /** The simulator cannot delay the reads of RocksDB, so HUNG_READS affects only nodes. */
    private enum Degradation {
        SYNCS_OF_200_MS,
        SYNCS_OF_1200_MS,
        HUNG_SYNCS,
        HUNG_READS,
        /** A third of the packets in each direction. */
        PACKET_LOSS
    }

    private final SplittableRandom random = new SplittableRandom(1);
    private int newFiles;

    @Scene(ONE_SERVER)
    void aNodeWithSlowSyncs(Simulation run) {
        degradeNode(run, Degradation.SYNCS_OF_200_MS);
    }

    @Scene(ONE_SERVER)
    void aNodeWithVerySlowSyncs(Simulation run) {
        degradeNode(run, Degradation.SYNCS_OF_1200_MS);
    }

    @Scene(ONE_SERVER)
    void aNodeWithHungSyncs(Simulation run) {
        degradeNode(run, Degradation.HUNG_SYNCS);
    }

    @Scene(ONE_SERVER)
    void aNodeWithHungReads(Simulation run) {
        degradeNode(run, Degradation.HUNG_READS);
    }

    @Scene(ONE_SERVER)
    void aNodeThatLosesPackets(Simulation run) {
        degradeNode(run, Degradation.PACKET_LOSS);
    }

    @Scene(THREE_SERVERS)
    void aFollowerWithSlowSyncs(Simulation run) {
        degrade(run, run.cluster().followers().getFirst(), Degradation.SYNCS_OF_200_MS);
    }

    @Scene(THREE_SERVERS)
    void aFollowerWithVerySlowSyncs(Simulation run) {
        degrade(run, run.cluster().followers().getFirst(), Degradation.SYNCS_OF_1200_MS);
    }

    @Scene(THREE_SERVERS)
    void aFollowerWithHungSyncs(Simulation run) {
        degrade(run, run.cluster().followers().getFirst(), Degradation.HUNG_SYNCS);
    }

    @Scene(THREE_SERVERS)
    void aFollowerThatLosesPackets(Simulation run) {
        degrade(run, run.cluster().followers().getFirst(), Degradation.PACKET_LOSS);
    }

    @Scene(THREE_SERVERS)
    void aLeaderWithSlowSyncs(Simulation run) {
        degrade(run, run.cluster().leader(), Degradation.SYNCS_OF_200_MS);
    }

    @Scene(THREE_SERVERS)
    void aLeaderWithVerySlowSyncs(Simulation run) {
        degrade(run, run.cluster().leader(), Degradation.SYNCS_OF_1200_MS);
    }

    @Scene(THREE_SERVERS)
    void aLeaderWithHungSyncs(Simulation run) {
        degrade(run, run.cluster().leader(), Degradation.HUNG_SYNCS);
    }

    @Scene(THREE_SERVERS)
    void aLeaderThatLosesPackets(Simulation run) {
        degrade(run, run.cluster().leader(), Degradation.PACKET_LOSS);
    }

    private void degradeNode(Simulation run, Degradation how) {
        degrade(run, run.cluster().nodes().get(1), how);
    }

    private void degrade(Simulation run, ServerHost victim, Degradation how) {
        createFiles(run, FILE_BYTES);
        try (var _ = begin(run, victim, how)) {
            runPrograms(run, FAILURE_NS, CALL_MAX_NS, true);
            if (how == Degradation.SYNCS_OF_1200_MS || how == Degradation.HUNG_SYNCS) {
                String named =
                        ".*(the disk of (metadata server )?%1$s|%1$s is slow).*".formatted(victim);
                new ClusterWatch(run).await(named, status -> problems(status).matches(named));
                assertNotEquals(victim, run.cluster().leader());
            }
        }
        awaitRecovery(run);
    }

    private Injected begin(Simulation run, ServerHost victim, Degradation how) {
        VirtualHost host = victim.host();
        return switch (how) {
            case SYNCS_OF_200_MS -> slowDown(run, victim, 200 * MS);
            case SYNCS_OF_1200_MS -> slowDown(run, victim, 1_200 * MS);
            case HUNG_SYNCS -> run.faults().begin(FaultKind.HUNG_DISK, victim);
            case HUNG_READS -> {
                host.disk().setReadsHang(true);
                Runnable repair = () -> host.disk().setReadsHang(false);
                yield run.faults().beginCustom(FaultKind.HUNG_DISK, victim, repair);
            }
            case PACKET_LOSS -> {
                Runnable repair =
                        SeededScheduler.active()
                                .network()
                                .partition(
                                        (from, to) ->
                                                (from.equals(host) || to.equals(host))
                                                        && random.nextInt(3) == 0);
                yield run.faults().beginCustom(FaultKind.PACKET_LOSS, victim, repair);
            }
        };
    }

    private static Injected slowDown(Simulation run, ServerHost victim, long syncNs) {
        VirtualDisk disk = victim.host().disk();
        disk.setExtraSync(syncNs);
        return run.faults().beginCustom(FaultKind.SLOW_DISK, victim, () -> disk.setExtraSync(0));
    }

    /** Stops a node in order. The end of the fault starts it again. */
    private static Injected stop(Simulation run, ServerHost node) {
        Injected fault = run.faults().beginCustom(FaultKind.KILL, node, () -> {});
        node.stop();
        return fault;
    }

    private static String problems(StatusReply status) {
        return new ClusterHealth(status).attention().toString();
    }

    private static void awaitRecovery(Simulation run) {
        var watch = new ClusterWatch(run);
        watch.awaitMembersCaughtUp();
        watch.awaitReplicated();
        watch.await("quick disks", status -> !problems(status).contains("the disk of"));
        watch.assertNoSessionEnded();
    }

    private void createFiles(Simulation run, int bytes) {
        for (String path : List.of("db", "turns")) {
            MountShell.on(run, 1).write(path, 0, MountShell.bytes(random.nextLong(), bytes));
        }
    }

    /** One program overwrites blocks, one hands a file to the other mount, one creates files. */
    private void runPrograms(Simulation run, long durationNs, long callMaxNs, boolean creates) {
        run.journal().takeLongestCallNs();
        try (var _ = new BackgroundLoop(S / 2, () -> writeAndRead(run, "db", BLOCK_BYTES, 1, 1));
                var _ = new BackgroundLoop(S, () -> writeAndRead(run, "turns", TURN_BYTES, 1, 2));
                var _ =
                        new BackgroundLoop(
                                S,
                                () -> {
                                    if (creates) {
                                        writeAndRead(run, "new" + ++newFiles, BLOCK_BYTES, 2, 1);
                                    }
                                })) {
            VirtualTime.sleep(durationNs);
        }
        new ClusterWatch(run).assertLongestCall(callMaxNs);
    }

    private void writeAndRead(Simulation run, String path, int length, int writer, int reader) {
        byte[] bytes = MountShell.bytes(random.nextLong(), length);
        long offset = (long) random.nextInt(FILE_BYTES / length) * length;
        MountShell.on(run, writer).write(path, offset, bytes);
        assertArrayEquals(bytes, MountShell.on(run, reader).read(path, offset, length), path);
    }

    @Scene(THREE_SERVERS)
    void ifAllDisksAreSlowCallsAreSlowAndElectionsEnd(Simulation run) {
        createFiles(run, FILE_BYTES);
        ServerHost leader = run.cluster().leader();
        long elections = run.journal().count(" leads");
        List<Injected> slow =
                run.cluster().servers().stream()
                        .map(server -> slowDown(run, server, 1_200 * MS))
                        .toList();
        runPrograms(run, FAILURE_NS, 60 * S, true);
        assertEquals(elections, run.journal().count(" leads"), "the leader stays");

        try (var _ = run.faults().begin(FaultKind.KILL, leader)) {
            new ClusterWatch(run).awaitLeaderAfter(leader);
            slow.forEach(Injected::close);
        }
        awaitRecovery(run);
    }

    @Scene(ONE_SERVER)
    void aFullNodeStallsNoProgram(Simulation run) {
        createFiles(run, FILE_BYTES);
        ServerHost full = run.cluster().nodes().getLast();
        VirtualDisk disk = full.host().disk();
        Runnable repair = () -> disk.setFreeBytes(VirtualDisk.PLENTY_BYTES);
        try (var _ = run.faults().beginCustom(FaultKind.FULL_DISK, full, repair)) {
            try (var _ = stop(run, full)) {
                disk.setFreeBytes(100L * MountShell.MIB); // Less than the node's reserve.
            }
            runPrograms(run, 35 * S, CALL_MAX_NS, false);
            var shell = MountShell.on(run, 1);
            FailedCall created = assertThrows(FailedCall.class, () -> shell.append("more", "x"));
            assertEquals(Errno.ENOSPC, created.errno());
            shell.remove("more");
            new ClusterWatch(run).assertLongestCall(CALL_MAX_NS);
            Finished refused = run.cluster().keelfs("node maintenance node1");
            assertTrue(refused.output().contains("node3 must catch up"), refused::toString);
        }
        awaitRecovery(run);
    }

    @Scene("programs=0 servers=1 nodes=3 mounts=2 mount.dirty-age=60s")
    void aFileStaysReadableIfItsWriterHasGotEnospc(Simulation run) {
        run.cluster().expectError("not yet written are lost: no layout");
        var shell = MountShell.on(run, 1);
        ServerHost full = run.cluster().nodes().getLast();
        try (Descriptor file =
                shell.process().create(InodeId.ROOT, Name.of("f"), OpenFlags.READ_WRITE)) {
            file.write(0, new byte[100], false);
            try (var _ = run.faults().beginCustom(FaultKind.FULL_DISK, full, full.fillDisk(0))) {
                VirtualTime.sleep(10 * S);
                assertThrows(FailedCall.class, () -> file.fsync(false));
                MountShell.on(run, 2).read("f");
            }
            try (Descriptor reader = MountShell.on(run, 1).open("f")) {
                assertEquals(0, reader.read(0, 100).length);
            }
            assertThrows(FailedCall.class, () -> file.fsync(false));
        }
    }

    /** A recall drops dirty data for which there is no space, once fsync(2) has reported that. */
    @Scene("programs=0 servers=1 nodes=3 mounts=2 mount.dirty-age=60s")
    void syncfsReportsALossForLackOfSpaceAsEnospc(Simulation run) {
        run.cluster().expectError("not yet written are lost: no layout");
        UserProcess writer = MountShell.on(run, 1).process();
        ServerHost full = run.cluster().nodes().getLast();
        try (Descriptor file = writer.create(InodeId.ROOT, Name.of("f"), OpenFlags.READ_WRITE)) {
            file.write(0, new byte[100], false);
            try (var _ = run.faults().beginCustom(FaultKind.FULL_DISK, full, full.fillDisk(0))) {
                VirtualTime.sleep(10 * S);
                assertThrows(FailedCall.class, () -> file.fsync(false));
                MountShell.on(run, 2).read("f");
            }
            var flush = run.cluster().mounts().getFirst().stack().vfs().finalFlush();
            FailedCall reported =
                    assertThrows(
                            FailedCall.class,
                            () ->
                                    writer.tell(
                                            InodeId.ROOT,
                                            "syncfs",
                                            (_, _) -> flush.syncAndReport(true)));
            assertEquals(Errno.ENOSPC, reported.errno());
            assertThrows(FailedCall.class, () -> file.fsync(false));
        }
    }

    /**
     * After a truncation, the server counts too many blocks until the mount corrects that. They
     * must not be attributed to a new chunk whose first write has not arrived.
     */
    @Scene("programs=0 level=2 mount.dirty-age=60s")
    void fsckDoesNotReportAnUnwrittenChunkBeyondTheEndAsLost(Simulation run) {
        MountHost mount = run.cluster().mounts().getFirst();
        Descriptor file = MountShell.on(run, 1).open("sparse");
        file.write(5L * MountShell.MIB, new byte[] {1}, false);
        file.fsync(false);
        try (var _ = run.faults().begin(FaultKind.CUT_DATA_PATH, mount)) {
            file.truncate(10_000);
            file.write(3L * MountShell.MIB, new byte[] {1}, false);
            Thread.startVirtualThread(
                    () -> assertThrows(FailedCall.class, () -> file.fsync(false)));
            VirtualTime.sleep(20 * MS);
            try (var _ = run.faults().begin(FaultKind.KILL, mount)) {
                assertEquals("clean", run.cluster().require("fsck").strip());
            }
        }
    }

    /** Only a registered node gets the instructions to drop chunks, which free its disk. */
    @Scene(ONE_SERVER)
    void aNodeWithoutAFreeByteRegistersWithARestartedServer(Simulation run) {
        createFiles(run, FILE_BYTES);
        new ClusterWatch(run).awaitReplicated();
        VirtualTime.sleep(S); // A write that is still on its way would stop the full node.
        ServerHost full = run.cluster().nodes().getLast();
        String registered = full + " INFO MetadataLink registered";
        try (var _ = run.faults().beginCustom(FaultKind.FULL_DISK, full, full.fillDisk(0))) {
            run.faults().begin(FaultKind.KILL, run.cluster().leader()).close();
            assertTrue(VirtualTime.await(60 * S, () -> run.journal().count(registered) > 1));
            full.kill(); // The next start must accept the identity that it has just saved.
        }
        awaitRecovery(run);
    }

    @Scene(ONE_SERVER)
    void aSlowNodeCatchesUpBeforeTheNextOneMayLeave(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        createFiles(run, FILE_BYTES);
        Injected away = stop(run, cluster.nodes().getLast());
        createFiles(run, 3 * FILE_BYTES);
        try (var _ = slowDown(run, cluster.nodes().getLast(), 200 * MS)) {
            String registered = "node3 INFO MetadataLink registered";
            long before = run.journal().count(registered);
            away.close();
            assertTrue(VirtualTime.await(60 * S, () -> run.journal().count(registered) > before));
            var allowed =
                    CompletableFuture.supplyAsync(
                            () -> cluster.require("node maintenance node1"),
                            Thread::startVirtualThread);
            runPrograms(run, 30 * S, CALL_MAX_NS, false);
            assertTrue(allowed.join().contains("node3 must catch up"), allowed::join);
            try (var _ = stop(run, cluster.nodes().getFirst())) {
                runPrograms(run, 5 * S, CALL_MAX_NS, false);
                cluster.require("node maintenance --stop node1");
            }
        }
        awaitRecovery(run);
    }

    @Scene(ONE_SERVER)
    void aSlowNodeWithADamagedLogStallsNoProgram(Simulation run) throws IOException {
        createFiles(run, 9 * MountShell.MIB); // Both files together fill a segment of the log.
        new ClusterWatch(run).awaitReplicated();
        VirtualTime.sleep(S); // A sync waits only for a majority, and the last node may lag.
        ServerHost damaged = run.cluster().nodes().getLast();
        run.cluster().expectError("acknowledged data is lost");
        try (var _ = stop(run, damaged)) {
            List<Path> segments =
                    FileTrees.list(run.cluster().files().data(damaged.toString())).stream()
                            .filter(file -> file.toString().endsWith(".segment"))
                            .sorted()
                            .toList();
            assertTrue(segments.size() > 1, segments::toString);
            for (Path segment : segments.subList(0, segments.size() - 1)) {
                Files.delete(segment);
            }
        }
        assertNotEquals(0, run.journal().count("acknowledged data is lost"));
        try (var _ = slowDown(run, damaged, 1_200 * MS)) {
            runPrograms(run, 50 * S, CALL_MAX_NS, false);
        }
        awaitRecovery(run);
    }

    /** A snapshot ends the epochs of busy chunks. That must not look like missed writes. */
    @Scene(ONE_SERVER)
    void snapshotsUnderLoadLeaveNoNodeBehind(Simulation run) {
        createFiles(run, FILE_BYTES);
        new ClusterWatch(run).awaitReplicated();
        try (Descriptor file = MountShell.on(run, 1).open("db");
                var _ = new BackgroundLoop(100 * MS, () -> writeBlocks(file))) {
            for (int i = 0; i < 4; i++) {
                run.cluster().require("snapshot create load" + i);
                for (int look = 0; look < 16; look++) {
                    var health = new ClusterHealth(run.cluster().status());
                    assertTrue(health.isReplicated(), health::summary);
                    VirtualTime.sleep(250 * MS);
                }
            }
        }
    }

    private void writeBlocks(Descriptor file) {
        for (int i = 0; i < 8; i++) {
            long offset = (long) random.nextInt(FILE_BYTES / BLOCK_BYTES) * BLOCK_BYTES;
            file.write(offset, MountShell.bytes(random.nextLong(), BLOCK_BYTES), false);
        }
        file.fsync(true);
    }
}
