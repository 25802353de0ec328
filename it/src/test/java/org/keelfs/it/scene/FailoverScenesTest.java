package org.keelfs.it.scene;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import com.google.protobuf.CodedInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.base.FileTrees;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultInjector.Injected;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.cluster.SimulatedCluster.Finished;
import org.keelfs.it.system.host.VirtualProcess;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.raft.RatisLog;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Three metadata servers with the default settings fail while programs work on two mounts. The
 * simulator's final checks compare the tables of all servers.
 */
@Tag(Tags.EXTENDED)
final class FailoverScenesTest {
    private static final String BUSY = "servers=3" + SteadyLoad.CALLS;
    private static final long CALL_MAX_NS = 10 * S;

    /** The new leader waits until the leases of the dead mount have expired. */
    private static final long CALL_MAX_WITH_DEAD_MOUNT_NS = 20 * S;

    private static final Name XATTR = Name.of("user.large");
    private static final int XATTR_BYTES = 64_000;

    /** These attributes make 38 MB of log. A snapshot of the tables is due after 32 MiB. */
    private static final int XATTRS = 600;

    /** The removal of a snapshot needs several steps to move the rows of so many links. */
    private static final int LINKS = 1_000;

    @Scene(BUSY)
    void programsOnlyPauseWhenTheLeaderIsKilled(Simulation run) {
        var load = new SteadyLoad(run);
        try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
            load.finish();
        }
        new ClusterWatch(run).assertLongestCall(CALL_MAX_NS);
    }

    @Scene(BUSY)
    void aMountThatDiesWithTheLeaderDelaysOthersForItsLeaseTerm(Simulation run) {
        MountHost dying = run.cluster().addMount();
        dying.mount();
        var first = MountShell.on(run, 1);
        var third = MountShell.on(run, 3);
        third.open("own").lock(true, FileLock.Type.EXCLUSIVE, true);
        third.append("own", "synced");
        try (Descriptor own = first.open("own")) {
            assertFalse(own.lock(true, FileLock.Type.EXCLUSIVE, false));
        }
        var load = new SteadyLoad(run);
        third.open("other").write(0, "unsynced".getBytes(UTF_8), true);

        try (var _ = run.faults().begin(FaultKind.KILL, List.of(dying, run.cluster().leader()))) {
            load.finish();
            try (Descriptor own = first.open("own")) {
                own.lock(true, FileLock.Type.EXCLUSIVE, true);
                assertEquals("synced", firstBytes(own));
            }
            new ClusterWatch(run).assertLongestCall(CALL_MAX_WITH_DEAD_MOUNT_NS);
        }
    }

    /** No program touches these files during the failover, so only the reclaim can save them. */
    @Scene("servers=3 programs=0")
    void idleLeasesAndAWaitingLockSurviveTwoFailovers(Simulation run) {
        var watch = new ClusterWatch(run);
        var first = MountShell.on(run, 1);
        var second = MountShell.on(run, 2);
        first.append("cached", "old");
        try (Descriptor written = first.open("written");
                Descriptor cached = second.process().open(second.inode("cached"), 0);
                Descriptor locked = first.open("locked")) {
            locked.lock(false, FileLock.Type.EXCLUSIVE, true);
            var waiter = inBackground(() -> readUnderLock(MountShell.on(run, 2), "locked"));
            for (int i = 0; i < 2; i++) {
                assertEquals("old", firstBytes(cached));
                assertEquals(i > 0, second.exists("made"));
                written.write(i, new byte[] {(byte) ('a' + i)}, true);
                ServerHost old = run.cluster().leader();
                try (var _ = run.faults().begin(FaultKind.KILL, old)) {
                    watch.awaitLeaderAfter(old);
                    first.open("made").close();
                }
                watch.awaitMembersCaughtUp();
            }
            assertEquals("ab", second.text("written"));
            first.write("cached", 0, "new".getBytes(UTF_8));
            assertEquals("new", firstBytes(cached));

            locked.write(0, "last".getBytes(UTF_8), true);
            locked.lock(false, FileLock.Type.UNLOCK, false);
            assertEquals("last", waiter.join());
        }
    }

    /**
     * The mount reclaims a released lock as long as the changes made under it are not saved. The
     * server cannot check an unprivileged mount's permission for a file that no longer exists.
     */
    @Scene("servers=3 programs=0 limited=1")
    void changesUnderTheLockOfADeletedFileSurviveAFailover(Simulation run) {
        var watch = new ClusterWatch(run);
        var first = MountShell.on(run, 1);
        var second = MountShell.on(run, 2);
        second.open("lock").close();
        first.append("data", "old");
        try (Descriptor lock = first.open("lock");
                Descriptor data = first.open("data")) {
            second.remove("lock");
            // Both pauses let the mounts drop their pins, so that the last close deletes the file.
            VirtualTime.sleep(20 * S);
            lock.lock(false, FileLock.Type.EXCLUSIVE, true);
            data.write(0, "new".getBytes(UTF_8), true);
            lock.lock(false, FileLock.Type.UNLOCK, false);
        }
        VirtualTime.sleep(500 * MS);
        ServerHost old = run.cluster().leader();
        try (var _ = run.faults().begin(FaultKind.KILL, old)) {
            watch.awaitLeaderAfter(old);
            assertEquals("new", second.text("data"));
        }
    }

    private static <T> CompletableFuture<T> inBackground(Supplier<T> task) {
        return CompletableFuture.supplyAsync(task, Thread::startVirtualThread);
    }

    private static String readUnderLock(MountShell shell, String path) {
        try (Descriptor file = shell.open(path)) {
            file.lock(false, FileLock.Type.EXCLUSIVE, true);
            return firstBytes(file);
        }
    }

    private static String firstBytes(Descriptor file) {
        return new String(file.read(0, 16), UTF_8);
    }

    @Scene(BUSY)
    @Tag(Tags.FAULTS)
    void aFollowerThatMissedASnapshotCatchesUpAndLeads(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var watch = new ClusterWatch(run);
        var load = new SteadyLoad(run);
        ServerHost leader = cluster.leader();
        ServerHost behind = cluster.followers().getFirst();
        ServerHost other = cluster.followers().getLast();
        // Ratis stores a digest beside each file of a snapshot that it has received.
        List<Path> before = raftFiles(run, behind, ".md5");
        try (var _ = run.faults().begin(FaultKind.KILL, behind)) {
            var shell = MountShell.on(run, 1);
            InodeId large = shell.mkdir("large");
            for (int i = 0; i < XATTRS; i++) {
                InodeId inode = shell.process().mkdir(large, Name.of("" + i));
                shell.process().setXattr(inode, XATTR, MountShell.bytes(i, XATTR_BYTES));
                // The leader keeps its last 64 entries, so they must not be large batches.
                shell.process().fsyncDirectory(large);
            }
            // The attributes have filled ten segments of the log.
            watch.await("a purged log", _ -> raftFiles(run, leader, "/log_").size() < 7);
        }
        watch.awaitMembersCaughtUp();
        assertFalse(before.containsAll(raftFiles(run, behind, ".md5")), "it has got a snapshot");

        // The other follower misses entries, so it cannot win the election.
        Injected missing = run.faults().begin(FaultKind.KILL, other);
        load.awaitProgress();
        try (var _ = run.faults().begin(FaultKind.KILL, leader)) {
            missing.close();
            assertEquals(behind, watch.awaitLeaderAfter(leader));
            load.finish();
            var reader = MountShell.on(run, 2);
            for (int i = 0; i < XATTRS; i += 37) {
                InodeId inode = reader.inode("large/" + i);
                assertArrayEquals(
                        MountShell.bytes(i, XATTR_BYTES),
                        reader.process()
                                .ask(
                                        inode,
                                        "getxattr",
                                        (files, call) -> files.getXattr(call, inode, XATTR)));
            }
            run.faults().begin(FaultKind.KILL, behind).close();
        }
        watch.awaitMembersCaughtUp();
    }

    private static List<Path> raftFiles(Simulation run, ServerHost server, String part) {
        Path raft = run.cluster().files().data(server.toString()).resolve("raft");
        try {
            return FileTrees.list(raft).stream()
                    .filter(file -> file.toString().contains(part))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The paused mount holds up the creation, and the deletion still has rows to move. */
    @Scene(BUSY)
    @Tag(Tags.FAULTS)
    void theNextLeaderCreatesOneSnapshotAndDeletesAnother(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var watch = new ClusterWatch(run);
        var shell = MountShell.on(run, 1);
        InodeId past = shell.mkdir("past");
        for (int i = 0; i < LINKS; i++) {
            shell.process().symlink(past, Name.of("" + i), "file".getBytes(UTF_8));
        }
        shell.append("past/file", "old");
        var load = new SteadyLoad(run);
        cluster.require("snapshot create first");
        cluster.require("snapshot create second");
        shell.list("past").forEach(name -> shell.process().remove(past, Name.of(name), false));
        shell.process().remove(InodeId.ROOT, Name.of("past"), true);
        load.awaitProgress();
        try (Descriptor present = shell.open("present")) {
            present.write(0, "last".getBytes(UTF_8), true);
        }
        cluster.require("snapshot remove second");

        Injected pause = run.faults().begin(FaultKind.PAUSE, cluster.mounts().getFirst());
        var third = inBackground(() -> cluster.require("snapshot create third"));
        VirtualTime.sleep(100 * MS);
        try (var _ = run.faults().begin(FaultKind.KILL, cluster.leader())) {
            pause.close();
            third.join();
            load.finish();
            watch.await("two snapshots", status -> status.getSnapshots().getSnapshots() == 2);
            var reader = MountShell.on(run, 2);
            assertEquals(List.of("first", "third"), reader.list(".snapshots"));
            assertEquals(LINKS + 1, reader.list(".snapshots/first/past").size());
            assertEquals("old", reader.text(".snapshots/first/past/file"));
            assertFalse(reader.exists(".snapshots/third/past"));
            assertEquals("last", reader.text(".snapshots/third/present"));
        }
        watch.awaitReplicated();
        cluster.require("fsck");
        cluster.require("snapshot remove first third");
        watch.await("no snapshot", status -> status.getSnapshots().getSnapshots() == 0);
        watch.assertNoSessionEnded();
    }

    /** The numbers wrap before each snapshot, so that they all compete for a few slots. */
    @Scene(BUSY)
    void snapshotsReuseSlotsAcrossAFailover(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var writer = MountShell.on(run, 1);
        writer.append("file", "kept");
        cluster.require("snapshot create kept");
        Map<InodeId, Descriptor> opened = new HashMap<>();
        int reused = 0;
        for (int i = 0; i < 6; i++) {
            if (i == 3) {
                try (var _ = run.faults().begin(FaultKind.KILL, cluster.leader())) {
                    writer.append("other", "after the failover");
                }
            }
            String text = "new" + i;
            writer.write("file", 0, text.getBytes(UTF_8));
            wrapToTheFirstSlot(cluster.leader().process());
            cluster.require("snapshot create now");

            var reader = MountShell.on(run, 2);
            int slot = reader.inode(".snapshots/now").slot();
            assertEquals(List.of("kept", "now"), reader.list(".snapshots"));
            InodeId inode = writer.inode("file").inSnapshot(slot);
            if (opened.remove(inode) instanceof Descriptor old) {
                assertEquals(
                        Errno.ESTALE, assertThrows(FailedCall.class, () -> old.read(0, 4)).errno());
                old.close();
                reused++;
            }
            assertEquals(text, reader.text(".snapshots/now/file"));
            assertEquals("kept", reader.text(".snapshots/kept/file"));
            opened.put(inode, reader.process().open(inode, OpenFlags.READ_ONLY));
            cluster.require("snapshot remove now");
            new ClusterWatch(run)
                    .await("one snapshot", status -> status.getSnapshots().getSnapshots() == 1);
        }
        assertTrue(reused >= 3, "slots were reused " + reused + " times");
        opened.values().forEach(Descriptor::close);
        // A write needs only a majority, so the third replica may still be catching up.
        new ClusterWatch(run).await("a clean fsck", _ -> cluster.keelfs("fsck").exitCode() == 0);
    }

    private static void wrapToTheFirstSlot(VirtualProcess leader) {
        RatisLog log = Objects.requireNonNull(leader.newest(RatisLog.class));
        Transaction<Integer> wrap =
                tables -> {
                    int volume = tables.volumes().getFirst().id();
                    int slot = InodeId.slotOf(tables.snapshots().lastNumber(volume));
                    return tables.snapshots().drawNumbers(volume, InodeId.SLOT_MAX - slot);
                };
        int _ = leader.call(() -> log.submitSynced(wrap).join());
    }

    @Scene(BUSY)
    void aLeaderThatIsStoppedAndContinuedDoesNoHarm(Simulation run) {
        var watch = new ClusterWatch(run);
        var load = new SteadyLoad(run);
        for (int i = 0; i < 3; i++) {
            // The old leader wakes up with calls that the new one has answered since.
            try (var _ = run.faults().begin(FaultKind.PAUSE, run.cluster().leader())) {
                load.awaitProgress();
            }
            watch.awaitMembersCaughtUp();
            load.awaitProgress();
        }
        load.finish();
        watch.assertLongestCall(CALL_MAX_NS);
    }

    @Scene(BUSY)
    void aFailoverStartsNoComparisonOfAllReplicas(Simulation run) {
        long atFirst = finishedComparisons(run);
        var shell = MountShell.on(run, 1);
        shell.append("missed", "before");
        try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().nodes().getFirst())) {
            shell.append("missed", "meanwhile");
        }
        // A mount reports a missed write late, and a report just before a failover rightly starts
        // a comparison. So the programs write only chunks that no node has missed.
        VirtualTime.sleep(10 * S);
        assertTrue(finishedComparisons(run) > atFirst, "a node that was away is compared");
        var load = new SteadyLoad(run);
        long before = finishedComparisons(run);
        VirtualTime.sleep(S); // The status shows the end of a comparison before its commit.
        load.awaitProgress();

        try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
            load.finish();
            assertEquals(before, finishedComparisons(run));
        }
    }

    /** Waits until no comparison is due, and counts the comparisons of all servers so far. */
    private static long finishedComparisons(Simulation run) {
        new ClusterWatch(run)
                .await(
                        "all nodes to be up to date",
                        status ->
                                status.getNodesList().stream()
                                        .allMatch(
                                                node -> node.getAlive() && !node.getCatchingUp()));
        return run.journal().count("Comparing all replicas");
    }

    @Scene(BUSY)
    void allServersRestartInTurnWithoutAnError(Simulation run) {
        var watch = new ClusterWatch(run);
        var load = new SteadyLoad(run);
        var order = new ArrayList<>(run.cluster().followers());
        order.addFirst(run.cluster().leader());
        for (ServerHost server : order) {
            try (var _ = run.faults().beginCustom(FaultKind.KILL, server, () -> {})) {
                server.stop();
                load.awaitProgress();
            }
            watch.awaitMembersCaughtUp();
            load.awaitProgress();
        }
        load.finish();
        watch.assertLongestCall(CALL_MAX_NS);
    }

    @Scene(BUSY)
    void allServersAreKilledAtOnceWithATornLastEntry(Simulation run) throws IOException {
        List<ServerHost> all = run.cluster().servers();
        var load = new SteadyLoad(run);
        try (var _ = run.faults().begin(FaultKind.KILL, all)) {
            for (ServerHost server : all) {
                appendHalfAnEntry(raftFiles(run, server, "log_inprogress").getFirst());
            }
        }
        load.finish();

        // The torn bytes must not hide the entries that the servers have written since.
        run.faults().begin(FaultKind.KILL, all).close();
        MountShell.on(run, 1).append("later", "x");
    }

    /** A segment has a header of 8 bytes, and then entries: a varint length, bytes, a checksum. */
    private static void appendHalfAnEntry(Path segment) throws IOException {
        byte[] bytes = Files.readAllBytes(segment);
        var entries = CodedInputStream.newInstance(bytes);
        entries.skipRawBytes(8);
        int last = 0;
        int end = entries.getTotalBytesRead();
        // Zeros may follow the last entry.
        while (end < bytes.length && bytes[end] != 0) {
            entries.skipRawBytes(entries.readRawVarint32() + Integer.BYTES);
            last = end;
            end = entries.getTotalBytesRead();
        }
        try (var file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
            int half = (end - last) / 2;
            assertEquals(half, file.write(ByteBuffer.wrap(bytes, last, half), end));
        }
    }

    @Scene(BUSY)
    void withoutAMajorityCommandsSaySoAndProgramsWait(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var load = new SteadyLoad(run);
        List<ServerHost> followers = cluster.followers();
        try (var _ = run.faults().begin(FaultKind.KILL, followers.getLast())) {
            try (var _ = run.faults().begin(FaultKind.KILL, followers.getFirst())) {
                VirtualTime.sleep(5 * S); // The leader answers until it misses the followers.
                // The commands run side by side, because a call waits for one minute at most.
                var commands =
                        Stream.of("status", "metadata list", "volume list", "fsck")
                                .map(command -> inBackground(() -> cluster.keelfs(command)))
                                .toList();
                for (var command : commands) {
                    Finished said = command.join();
                    assertEquals(ExitCode.UNREACHABLE, said.exitCode(), said::toString);
                    assertTrue(said.output().matches(".*majority.*\n"), said::toString);
                }
            }
            load.finish();
        }
    }
}
