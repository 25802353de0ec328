package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultInjector.Injected;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.host.VirtualDisk;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.wire.proto.BackupProto.BackupStatus;

/** A backup of the metadata restores exactly, because the cluster holds its chunks. */
@Tag(Tags.EXTENDED)
final class BackupScenesTest {
    private static final String ONE_MOUNT = "programs=0 mounts=1";

    /** Several heartbeats, in which the nodes store marks and drop the chunks that nobody holds. */
    private static final long SETTLE_NS = 12 * S;

    private static final long DISK_BYTES = 600L * MountShell.MIB;

    /** More than 1 % of such a disk. */
    private static final byte[] LARGE = MountShell.bytes(0, 8 * MountShell.MIB);

    /** Slow syncs leave time for other commands between the hold's record and the checkpoint. */
    @Scene("programs=0 mounts=3")
    void aBackupOfABusyVolumeIsExact(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var file = VersionedFile.create(mount(run), "f");
        VirtualDisk disk = cluster.leader().host().disk();
        disk.setExtraSync(20 * MS);
        Runnable repair = () -> disk.setExtraSync(0);
        List<Path> backups = new ArrayList<>();
        try (var _ = run.faults().beginCustom(FaultKind.SLOW_DISK, cluster.leader(), repair)) {
            var writers =
                    cluster.mounts().stream()
                            .map(each -> makeDirectoriesWhile(each, backups::isEmpty))
                            .toList();
            VirtualTime.sleep(300 * MS);
            backups.add(backUp(run, "backup"));
            writers.forEach(CompletableFuture::join);
        }
        file.save(mount(run), 2);
        restoreExactly(run, backups.getFirst());
        file.assertHas(mount(run), 1);
    }

    private static CompletableFuture<Void> makeDirectoriesWhile(
            MountHost mount, BooleanSupplier goesOn) {
        UserProcess process = mount.kernel().startProcess();
        return CompletableFuture.runAsync(
                () -> {
                    InodeId own = process.mkdir(InodeId.ROOT, Name.of(mount.toString()));
                    for (int i = 0; goesOn.getAsBoolean(); i++) {
                        process.mkdir(own, Name.of("d" + i));
                        process.fsyncDirectory(own);
                    }
                },
                Thread::startVirtualThread);
    }

    @Scene(ONE_MOUNT + " servers=3")
    void serversThatWereDownDuringARestoreDoNotStart(Simulation run) throws IOException {
        SimulatedCluster cluster = run.cluster();
        List<ServerHost> former = restoreTheFirstOfThree(run);
        cluster.servers().getFirst().start();

        for (ServerHost server : former) {
            var refusal = assertThrows(RuntimeException.class, server::start);
            assertTrue(refusal.toString().contains(ServerHost.REPLACED), refusal::toString);
            server.kill();
        }

        awaitAcceptance(run);
    }

    @Scene(ONE_MOUNT + " servers=3")
    void theFormerGroupEndsWhenItMeetsTheRestoredServer(Simulation run) throws IOException {
        SimulatedCluster cluster = run.cluster();
        List<ServerHost> former = restoreTheFirstOfThree(run);
        former.forEach(ServerHost::start);
        assertTrue(VirtualTime.await(60 * S, () -> former.contains(cluster.leader())));

        cluster.servers().getFirst().start();

        assertTrue(
                VirtualTime.await(20 * S, () -> former.stream().noneMatch(ServerHost::isRunning)),
                "two groups serve the volume");
        awaitAcceptance(run);
    }

    /** Ends with all servers down, and returns those that know nothing of the restore. */
    private static List<ServerHost> restoreTheFirstOfThree(Simulation run) throws IOException {
        SimulatedCluster cluster = run.cluster();
        Path backup = backUp(run, "backup");
        mount(run).unmount();
        cluster.servers().forEach(ServerHost::kill);
        List<ServerHost> former = cluster.servers().subList(1, 3);
        // The command retires the servers that it finds on its own host.
        Path conf = cluster.files().directory().resolve("conf");
        for (ServerHost each : former) {
            Files.move(conf.resolve(each + ".yaml"), conf.resolveSibling(each + ".yaml"));
        }
        cluster.require("metadata restore --unencrypted --accept " + backup);
        cluster.expectError("runs on an older copy of its database");
        for (ServerHost each : former) {
            Files.move(conf.resolveSibling(each + ".yaml"), conf.resolve(each + ".yaml"));
        }
        return former;
    }

    @Scene(ONE_MOUNT)
    void aBackupCanBeRestoredTwice(Simulation run) {
        var file = VersionedFile.create(mount(run), "f");
        Path backup = backUp(run, "backup");
        for (int round = 0; round < 2; round++) {
            VirtualTime.sleep(SETTLE_NS);
            file.save(mount(run), 2);
            restoreExactly(run, backup);
            file.assertHas(mount(run), 1);
        }
    }

    @Scene(ONE_MOUNT)
    void aRestoreThatIsNotAcceptedLeavesALaterBackupWhole(Simulation run) {
        Path older = backUp(run, "older");
        var file = VersionedFile.create(mount(run), "f");
        Path newer = backUp(run, "newer");
        VirtualTime.sleep(SETTLE_NS);
        stopMountsAndServer(run);
        restore(run, older.toString());
        VirtualTime.sleep(SETTLE_NS);
        // A node reports all of its chunks when it starts.
        run.faults().begin(FaultKind.KILL, run.cluster().nodes()).close();
        VirtualTime.sleep(SETTLE_NS);
        restoreExactly(run, newer);
        file.assertHas(mount(run), 1);
    }

    @Scene(ONE_MOUNT + " metadata.backup-holds=1")
    void aBackupThatIsNotStoredReleasesNoOlderOne(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var file = VersionedFile.create(mount(run), "f");
        Path stored = backUp(run, "stored");
        String command = "metadata backup " + cluster.files().directory().resolve("taken");
        CompletableFuture<SimulatedCluster.Finished> failing;
        try (var _ = run.faults().begin(FaultKind.HUNG_DISK, cluster.leader())) {
            failing =
                    CompletableFuture.supplyAsync(
                            () -> cluster.keelfs(command), Thread::startVirtualThread);
            VirtualTime.sleep(500 * MS);
            // The command gets its hold, but then cannot give the file its name.
            cluster.files().write("taken", "");
        }
        assertNotEquals(0, failing.join().exitCode());
        VirtualTime.sleep(SETTLE_NS);
        file.save(mount(run), 2);
        restoreExactly(run, stored);
        file.assertHas(mount(run), 1);
    }

    /**
     * Only the nodes can tell a restored server of a release. They would hear of it with their next
     * heartbeats, but the server is gone by then.
     */
    @Scene(ONE_MOUNT + " metadata.heartbeat=20s")
    void chunksStayHeldUntilTheNodesKnowOfTheirRelease(Simulation run) {
        var file = VersionedFile.create(mount(run), "f");
        Path backup = backUp(run, "backup");
        run.cluster().require("metadata backup --release");
        VirtualTime.sleep(4 * S);
        file.save(mount(run), 2);
        restoreExactly(run, backup);
        file.assertHas(mount(run), 1);
    }

    @Scene(ONE_MOUNT)
    void anInexactRestoreWithholdsLaterContentsUntilItIsAccepted(Simulation run) {
        var before = MountShell.on(run, 1);
        before.append("changed", "public");
        before.append("only-read", "same");
        Path backup = backUp(run, "backup");
        run.cluster().require("metadata backup --release");
        VirtualTime.sleep(2 * SETTLE_NS);
        before.write("changed", 0, "secret".getBytes(StandardCharsets.UTF_8));
        // The next mount seals each chunk that it reads.
        mount(run).kill();
        mount(run).start();
        assertEquals("same", MountShell.on(run, 1).text("only-read"));
        stopMountsAndServer(run);
        restore(run, backup.toString());
        VirtualTime.sleep(SETTLE_NS);
        mount(run).start();

        var after = MountShell.on(run, 1);
        assertEquals("same", after.text("only-read"));
        assertEquals(1, run.cluster().status().getMissingChunks());
        String report = run.cluster().keelfs("fsck").output();
        assertTrue(report.contains("left restored main:/changed"), report);
        assertNotEquals(0, run.cluster().keelfs("get changed " + backup + ".changed").exitCode());
        run.cluster().require("fsck --repair");
        assertEquals("secret", after.text("changed"));
    }

    /** Another program fills one of three disks for a minute, twice. */
    @Scene(ONE_MOUNT)
    void aBrieflyFullDiskReleasesNoBackup(Simulation run) {
        useSmallDisks(run);
        var shell = MountShell.on(run, 1);
        shell.write("large", 0, LARGE);
        Path older = backUp(run, "older");
        backUp(run, "newer");
        shell.remove("large");
        for (int i = 0; i < 2; i++) {
            try (var _ = fillOneDisk(run)) {
                VirtualTime.sleep(60 * S);
            }
            VirtualTime.sleep(200 * S);
            assertEquals(2, backups(run).getHolds());
        }
        restoreExactly(run, older);
        assertArrayEquals(LARGE, MountShell.on(run, 1).read("large"));
    }

    @Scene(ONE_MOUNT + " metadata.backup-release-after=20s")
    void aFullClusterReleasesTheNewestBackupOnlyIfThatFreesSpace(Simulation run) {
        useSmallDisks(run);
        var shell = MountShell.on(run, 1);
        shell.write("large", 0, LARGE);
        shell.append("small", "text");
        backUp(run, "older");
        backUp(run, "newer");
        shell.remove("small");
        try (var _ = fillOneDisk(run)) {
            VirtualTime.sleep(120 * S);
            assertEquals(1, backups(run).getHolds());
            shell.remove("large");
            VirtualTime.sleep(SETTLE_NS);
            assertEquals(0, backups(run).getHolds());
            assertTrue(backups(run).getReleasedForSpace());
        }
    }

    private static BackupStatus backups(Simulation run) {
        return run.cluster().status().getBackups();
    }

    private static void useSmallDisks(Simulation run) {
        run.cluster().nodes().forEach(node -> node.host().disk().setTotalBytes(DISK_BYTES));
    }

    private static Injected fillOneDisk(Simulation run) {
        ServerHost node = run.cluster().nodes().getLast();
        VirtualDisk disk = node.host().disk();
        disk.setFreeBytes(32 * MountShell.MIB);
        return run.faults()
                .beginCustom(FaultKind.FULL_DISK, node, () -> disk.setFreeBytes(DISK_BYTES));
    }

    private static Path backUp(Simulation run, String name) {
        Path file = run.cluster().files().directory().resolve(name);
        String report = run.cluster().require("metadata backup " + file);
        assertFalse(report.contains("not restore exactly"), report);
        return file;
    }

    private static void stopMountsAndServer(Simulation run) {
        run.cluster().mounts().stream().filter(MountHost::isMounted).forEach(MountHost::unmount);
        run.cluster().leader().kill();
    }

    /** Replaces the database of the stopped server, and starts it. */
    private static void restore(Simulation run, String arguments) {
        try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
            String report = run.cluster().require("metadata restore --unencrypted " + arguments);
            assertFalse(report.contains("not exact"), report);
            run.cluster().expectError("runs on an older copy of its database");
        }
    }

    /** The server accepts only an exact restore by itself. Ends with the first mount mounted. */
    private static void restoreExactly(Simulation run, Path backup) {
        stopMountsAndServer(run);
        restore(run, "--accept " + backup);
        awaitAcceptance(run);
    }

    private static void awaitAcceptance(Simulation run) {
        for (int i = 0; i < 30 && run.cluster().status().getRestored(); i++) {
            VirtualTime.sleep(2 * S);
        }
        var status = run.cluster().status();
        assertFalse(status.getRestored(), () -> "not accepted: " + status.getBackups());
        mount(run).start();
    }

    private static MountHost mount(Simulation run) {
        return run.cluster().mounts().getFirst();
    }
}
