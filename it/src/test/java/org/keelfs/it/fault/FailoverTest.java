package org.keelfs.it.fault;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.CodedInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.MetadataServers;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.snapshot.SnapshotHost;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/**
 * Three metadata servers with the default settings fail while programs work on two mounts. All
 * tests share one cluster.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class FailoverTest {
    private static final Duration SHELL = Duration.ofSeconds(60);
    private static final Duration LONGEST_CALL = Duration.ofSeconds(10);

    /** The new leader waits until the leases of the dead mount have run out. */
    private static final Duration LONGEST_CALL_WITH_DEAD_MOUNT = Duration.ofSeconds(20);

    /** These symbolic links make 44 MB of log. */
    private static final int LINKS = 11_000;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;
    private MetadataServers servers;

    @BeforeAll
    void prepare() {
        cluster = Cluster.builder().metadata(3).mounts(3).prepare(directory.resolve("run"));
        servers = cluster.servers();
    }

    @BeforeEach
    void startWhatIsMissing() {
        cluster.up();
        servers.awaitCaughtUp();
    }

    @Test
    @Tag(Tags.ALONE)
    void programsOnlyPauseWhenTheLeaderIsKilled() throws IOException {
        try (var programs = SteadyPrograms.start(cluster, "killed")) {
            cluster.kill9(servers.leader());
            programs.finish();
            programs.assertLongestCall(LONGEST_CALL);
        }
        cluster.up();
        servers.assertEqualTables();
    }

    @Test
    @Tag(Tags.FAULTS)
    void aMountThatDiesWithTheLeaderDelaysOthersForItsLeaseTerm() throws IOException {
        String third = "cd '" + cluster.mount(3) + "/dead'; ";
        try (var programs = SteadyPrograms.start(cluster, "dead");
                var _ =
                        cluster.inBackground(
                                third
                                        + "exec 9>own; flock 9; echo synced >&9; sync own; exec sleep 200",
                                SHELL.multipliedBy(4))) {
            Cluster.await(
                    SHELL,
                    "the lock",
                    () -> cluster.shell("grep synced dead/own", SHELL).exitCode() == 0);
            assertEquals(1, cluster.shell("flock -n dead/own true", SHELL).exitCode());
            cluster.shell(third + "echo unsynced > other", SHELL).orThrow();
            String leader = servers.leader();
            cluster.kill9("mount3");
            cluster.kill9(leader);
            programs.finish();
            programs.assertLongestCall(LONGEST_CALL_WITH_DEAD_MOUNT);
            assertEquals("synced\n", cluster.shell("flock dead/own cat dead/own", SHELL).orThrow());
        }
    }

    /** No program touches these files during the failover, so only the reclaim can save them. */
    @Test
    @Tag(Tags.FAULTS)
    void idleLeasesAndAWaitingLockSurviveTwoFailovers() throws Exception {
        cluster.shell("mkdir idle; echo old > idle/cached; touch idle/locked; sync idle/*", SHELL)
                .orThrow();
        Path first = cluster.mount(1).resolve("idle");
        Path second = cluster.mount(2).resolve("idle");
        try (var written = FileChannel.open(first.resolve("written"), CREATE_NEW, WRITE);
                var cached = FileChannel.open(second.resolve("cached"));
                var locked = FileChannel.open(first.resolve("locked"), WRITE)) {
            FileLock lock = locked.lock();
            var waiter = new FutureTask<>(() -> readUnderLock(second.resolve("locked")));
            var _ = Thread.ofPlatform().daemon().start(waiter);
            for (int i = 0; i < 2; i++) {
                assertEquals("old\n", firstBytes(cached));
                assertEquals(i > 0, Files.exists(second.resolve("made")));
                assertEquals(1, written.write(ByteBuffer.wrap(new byte[] {(byte) ('a' + i)})));
                String old = servers.leader();
                cluster.kill9(old);
                var _ = servers.leaderAfter(old);
                Files.writeString(first.resolve("made"), "");
                servers.start(old);
            }
            assertEquals("ab", Files.readString(second.resolve("written")));
            Files.writeString(first.resolve("cached"), "new\n", WRITE);
            assertEquals("new\n", firstBytes(cached));

            assertEquals(4, locked.write(ByteBuffer.wrap("last".getBytes(UTF_8))));
            lock.release();
            assertEquals("last", waiter.get(SHELL.toSeconds(), TimeUnit.SECONDS));
        }
    }

    private static String readUnderLock(Path path) throws IOException {
        try (var file = FileChannel.open(path, READ, WRITE);
                var _ = file.lock()) {
            return firstBytes(file);
        }
    }

    private static String firstBytes(FileChannel file) throws IOException {
        var bytes = ByteBuffer.allocate(16);
        return new String(bytes.array(), 0, Math.max(0, file.read(bytes, 0)), UTF_8);
    }

    @Test
    @Tag(Tags.FAULTS)
    void aFollowerThatMissedASnapshotCatchesUpAndLeads() throws IOException {
        try (var programs = SteadyPrograms.start(cluster, "behind")) {
            String leader = servers.leader();
            String behind = servers.followers().getFirst();
            String other = servers.followers().getLast();
            cluster.kill9(behind);
            List<Path> before = receivedFiles(behind);
            // A snapshot is due after 32 MiB of log, and the log before it is purged.
            Path links = Files.createDirectory(cluster.mount(3).resolve("links"));
            for (int i = 0; i < LINKS; i++) {
                Files.createSymbolicLink(links.resolve("link" + i), longTarget(i));
            }
            cluster.shell("sync '" + links + "'", SHELL).orThrow();
            servers.start(behind);
            assertFalse(before.containsAll(receivedFiles(behind)), "it has got a snapshot");

            // The other follower misses entries, so it cannot win the election.
            cluster.kill9(other);
            programs.awaitProgress();
            cluster.kill9(leader);
            cluster.startServer(other);
            assertEquals(behind, servers.leader());
            programs.finish();
            for (int i = 0; i < LINKS; i += 97) {
                assertEquals(
                        longTarget(i),
                        Files.readSymbolicLink(cluster.mount(2).resolve("links/link" + i)));
            }
            cluster.kill9(behind);
        }
        cluster.up();
        servers.assertEqualTables();
    }

    /** The paused mount holds up the creation. The deletion has to move rows for some seconds. */
    @Test
    @Tag(Tags.FAULTS)
    void theNextLeaderCreatesOneSnapshotAndDeletesAnother() throws Exception {
        cluster.shell("mkdir past; cd past; seq 3000 | xargs touch; seq 9999 > file", SHELL)
                .orThrow();
        try (var programs = SteadyPrograms.start(cluster, "snapshots");
                var host = new SnapshotHost(cluster, "snapshots")) {
            host.create("first");
            SnapshotValue second = host.create("second");
            cluster.shell("rm -r past; echo last > present", SHELL).orThrow();
            String leader = servers.leader();
            host.delete(second);
            var third = new FutureTask<>(() -> host.create("third"));
            cluster.pause("mount1");
            try {
                var _ = Thread.ofPlatform().daemon().start(third);
                cluster.kill9(leader);
            } finally {
                cluster.resume("mount1");
            }
            assertEquals("third", third.get(SHELL.toSeconds(), TimeUnit.SECONDS).getName());
            programs.finish();
            host.awaitCount(2);
            String look =
                    "cd '%s/.snapshots'; ls; ls first/past | wc -l; seq 9999 | cmp - first/past/file; [ ! -e third/past ]; cat third/present";
            assertEquals(
                    "first\nthird\n3001\nlast\n",
                    cluster.shell(look.formatted(cluster.mount(3)), SHELL).orThrow());
            servers.start(leader);
            SnapshotHost.assertNoDamage(cluster);
            host.deleteAll();
        }
        servers.assertEqualTables();
    }

    /** Random letters, so that the snapshot has many parts even after compression. */
    private static Path longTarget(int seed) {
        var target = new StringBuilder();
        new SplittableRandom(seed).ints(4_000, 'a', 'z').forEach(target::appendCodePoint);
        return Path.of(target.toString());
    }

    /** Ratis stores a digest beside each file of a snapshot that it has received. */
    private List<Path> receivedFiles(String name) throws IOException {
        try (Stream<Path> files = Files.walk(cluster.data(name).resolve("raft"))) {
            return files.filter(file -> file.toString().endsWith(".md5")).toList();
        }
    }

    @Test
    @Tag(Tags.FAULTS)
    void aLeaderThatIsStoppedAndContinuedDoesNoHarm() throws IOException {
        try (var programs = SteadyPrograms.start(cluster, "stopped")) {
            for (int i = 0; i < 3; i++) {
                String old = servers.leader();
                cluster.pause(old);
                try {
                    // The old leader wakes up with calls that the new one has answered since.
                    programs.awaitProgress();
                } finally {
                    cluster.resume(old);
                }
                programs.awaitProgress();
                servers.awaitCaughtUp();
            }
            programs.finish();
            programs.assertLongestCall(LONGEST_CALL);
        }
        servers.assertEqualTables();
    }

    @Test
    @Tag(Tags.FAULTS)
    void aFailoverStartsNoComparisonOfAllReplicas() throws IOException {
        try (var programs = SteadyPrograms.start(cluster, "missed")) {
            long atFirst = finishedComparisons();
            cluster.kill9("node1");
            cluster.up();
            programs.finish();
            assertTrue(finishedComparisons() > atFirst, "a node that was away is compared");
        }
        // A mount reports a missed write late, and a report just before a failover rightly starts
        // a comparison. So these programs write only chunks that no node has missed.
        try (var programs = SteadyPrograms.start(cluster, "compared")) {
            long before = finishedComparisons();
            servers.awaitNoComparisonOnRecord();

            cluster.kill9(servers.leader());
            programs.finish();
            assertEquals(before, finishedComparisons());
        }
    }

    /** Waits until no comparison is due, and counts the comparisons of all servers so far. */
    private long finishedComparisons() {
        Cluster.await(
                SHELL,
                "all nodes to be up to date",
                () ->
                        servers.status().getNodesList().stream()
                                .allMatch(node -> node.getAlive() && !node.getCatchingUp()));
        return servers.members().stream()
                .flatMap(name -> cluster.log(name).lines())
                .filter(line -> line.contains("Comparing all replicas"))
                .count();
    }

    @Test
    @Tag(Tags.FAULTS)
    void allServersRestartInTurnWithoutAnError() throws IOException {
        try (var programs = SteadyPrograms.start(cluster, "rolling")) {
            var order = new ArrayList<>(servers.followers());
            order.addFirst(servers.leader());
            for (String name : order) {
                cluster.stop(name);
                programs.awaitProgress();
                servers.start(name);
            }
            programs.finish();
            programs.assertLongestCall(LONGEST_CALL);
        }
        servers.assertEqualTables();
    }

    @Test
    @Tag(Tags.FAULTS)
    void allServersAreKilledAtOnceWithATornLastEntry() throws IOException {
        try (var programs = SteadyPrograms.start(cluster, "torn")) {
            List<String> all = servers.members();
            var kill = new StringBuilder("kill -9");
            all.forEach(name -> kill.append(' ').append(cluster.pid(name).orElseThrow()));
            Shell.bash(directory, Map.of(), kill.toString(), SHELL).orThrow();
            for (String name : all) {
                Cluster.await(SHELL, name + " to be gone", () -> cluster.pid(name).isEmpty());
                appendHalfAnEntry(name);
            }
            cluster.up();
            programs.finish();

            // The torn bytes must not hide the entries that the servers have written since.
            all.forEach(cluster::kill9);
            cluster.up();
        }
        cluster.shell("touch torn/later; sync torn/later", SHELL).orThrow();
        servers.assertEqualTables();
    }

    /** A segment has a header of 8 bytes, and then entries: a varint length, bytes, a checksum. */
    private void appendHalfAnEntry(String name) throws IOException {
        Path segment;
        try (Stream<Path> files = Files.walk(cluster.data(name).resolve("raft"))) {
            segment =
                    files.filter(file -> file.toString().contains("log_inprogress"))
                            .findAny()
                            .orElseThrow();
        }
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
        try (var file = FileChannel.open(segment, WRITE)) {
            int half = (end - last) / 2;
            assertEquals(half, file.write(ByteBuffer.wrap(bytes, last, half), end));
        }
    }

    @Test
    @Tag(Tags.FAULTS)
    void withoutAMajorityCommandsSaySoAndProgramsWait() throws IOException {
        try (var programs = SteadyPrograms.start(cluster, "minority")) {
            List<String> followers = servers.followers();
            followers.forEach(cluster::kill9);
            // The commands run side by side: a call of a program waits for one minute at most.
            var commands =
                    Stream.of("status", "metadata list", "volume list", "fsck")
                            .map(command -> cluster.background(with(command, cluster.directory())))
                            .toList();
            for (var command : commands) {
                Shell.Result said = command.join(SHELL);
                assertEquals(ExitCode.UNREACHABLE, said.exitCode(), said::toString);
                assertTrue(said.errors().matches(".*majority.*\n"), said::toString);
            }
            cluster.startServer(followers.getFirst());
            programs.finish();
        }
    }

    private static String[] with(String command, Path cluster) {
        return Stream.concat(Stream.of(command.split(" ")), Stream.of("--dir", cluster.toString()))
                .toArray(String[]::new);
    }
}
