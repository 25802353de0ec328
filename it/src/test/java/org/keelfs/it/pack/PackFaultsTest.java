package org.keelfs.it.pack;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.BlockDevice;
import org.keelfs.client.block.Attachment;
import org.keelfs.client.pack.PackContents;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.client.pack.PackResult.Fate;
import org.keelfs.client.pack.PackStep;
import org.keelfs.crypto.Sha256;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.DiskClass;
import org.keelfs.model.SectorRun;

/**
 * Packs of 4+2 on six nodes, while processes die and disks damage bytes. Each file has a twin on
 * the local disk.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class PackFaultsTest {
    static final PackOptions OPTIONS = PackHost.options("4+2", false, false);
    private static final int FRAGMENTS = 6;
    private static final Duration WAIT = Duration.ofSeconds(120);
    private static final int SECTOR = SectorRun.SECTOR_BYTES;

    /** Writes the same random bytes to a file and its twin. Arguments: file, first sector. */
    private static final String WRITE =
            "w() { b=$(mktemp -p $TWINS); head -c 6000 /dev/urandom > $b; for f in $1 $TWINS/$1; do dd if=$b of=$f bs=4K seek=$2 conv=notrunc,fsync status=none; done; rm $b; }; ";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private Cluster cluster;
    private PackHost host;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .nodes(FRAGMENTS)
                        .setting("heartbeat", "500ms")
                        .start(directory.resolve("run"));
        cluster.environment().put("TWINS", directory.toString());
        host = new PackHost(cluster, "packer");
    }

    @AfterAll
    void stop() {
        try (Cluster _ = cluster;
                PackHost _ = host) {
            // Closes what has started.
        }
    }

    @BeforeEach
    void awaitAllNodes() {
        Cluster.await(
                WAIT,
                "six nodes",
                () -> {
                    try {
                        host.packer().requireNodes(OPTIONS.code(), DiskClass.NONE);
                        return true;
                    } catch (FsException _) {
                        return false;
                    }
                });
    }

    @AfterEach
    void nothingStaysAfterTheFilesAreRemoved() {
        host.packer().observe(_ -> {});
        sh("rm -rf ./*; sync .");
        awaitStored(0);
    }

    private String sh(String script) {
        return cluster.shell(WRITE + script, WAIT).orThrow();
    }

    private void create(String name, int kib) {
        sh(
                "head -c %2$dK /dev/urandom > $TWINS/%1$s; cp $TWINS/%1$s .; sync %1$s"
                        .formatted(name, kib));
    }

    /** Waits until the nodes have this many replicas and fragments together. */
    private void awaitStored(int count) {
        Cluster.await(
                WAIT,
                count + " replicas and fragments",
                () -> {
                    var each =
                            IntStream.rangeClosed(1, FRAGMENTS)
                                    .mapToDouble(
                                            i ->
                                                    StoreDamage.metric(
                                                            cluster,
                                                            "node" + i,
                                                            "keelfs_store_chunks"))
                                    .summaryStatistics();
                    return each.getMin() >= 0 && each.getSum() == count;
                });
    }

    /** Reads a whole pack without a cache, and compares its SHA-256 with that of the twin. */
    private void assertPackIsTwin(String name) throws IOException {
        PackContents read =
                host.packer().contents(PackHost.ROOT, host.inode(name), 0, true).orElseThrow();
        assertArrayEquals(
                Sha256.begin().digest(Files.readAllBytes(directory.resolve(name))), read.sha256());
    }

    /** Compares in the mount, and in a client without a cache. */
    private void assertSame(List<String> names) throws IOException {
        try (var fresh = new PackHost(cluster, "reader")) {
            for (String name : names) {
                sh("cmp %1$s $TWINS/%1$s".formatted(name));
                byte[] twin = Files.readAllBytes(directory.resolve(name));
                assertArrayEquals(twin, fresh.read(name, twin.length), name);
            }
        }
    }

    @Test
    void aPackIsReadAfterEveryLossOfTwoFragments() throws IOException {
        create("lost", 700);
        host.pack("lost", OPTIONS);
        awaitStored(FRAGMENTS);
        for (int one = 1; one <= FRAGMENTS; one++) {
            cluster.pause("node" + one);
            try {
                for (int other = one + 1; other <= FRAGMENTS; other++) {
                    cluster.pause("node" + other);
                    try {
                        assertPackIsTwin("lost");
                    } finally {
                        cluster.resume("node" + other);
                    }
                }
            } finally {
                cluster.resume("node" + one);
            }
        }
    }

    @Test
    void aPackIsReadWithDamageInAllFragments() throws IOException {
        create("damaged", 4_096);
        host.pack("damaged", OPTIONS);
        List<String> nodes = host.places("damaged", 0).fragmentNodes();
        for (int i = 0; i < FRAGMENTS; i++) {
            // A fragment has 1 MiB, and a stripe has 64 KiB of it.
            StoreDamage.flipBeforeEnd(cluster.data(nodes.get(i)), 100_000 + i * 140_000);
        }
        assertSame(List.of("damaged"));
        assertPackIsTwin("damaged");
        for (String node : nodes.subList(0, OPTIONS.code().data())) {
            assertTrue(StoreDamage.metric(cluster, node, "keelfs_store_damaged_sectors") > 0, node);
        }
    }

    /** Packs a file up to a step, kills a process there, and runs {@code meanwhile}. */
    private interface KillAtStep {
        void run(String name, PackStep step, Runnable meanwhile) throws IOException;
    }

    /**
     * The mount writes the second chunk all the time. It writes the first chunk, which is being
     * packed, at every other kill: such a write spoils the pack, and would hide a wrong commit.
     */
    private void killAtEachStep(int parity, Runnable afterAll, KillAtStep kill) throws IOException {
        var names = new ArrayList<String>();
        for (PackStep step : PackStep.values()) {
            String name = step.name();
            names.add(name);
            create(name, 600);
            sh("w %s 16384; touch $TWINS/go".formatted(name));
            try (Background writer =
                    cluster.inBackground(
                            WRITE
                                    + "while [ -e $TWINS/go ]; do w %s $((16384 + RANDOM %% 9)); sleep 0.3; done"
                                            .formatted(name),
                            WAIT)) {
                boolean spoils = (names.size() + parity) % 2 == 0;
                kill.run(name, step, () -> sh("w %s %d".formatted(name, spoils ? 3 : 16_400)));
                Files.delete(directory.resolve("go"));
                writer.join(WAIT).orThrow();
            }
            sh("w %s 70".formatted(name));
            awaitAllNodes();
        }
        afterAll.run();
        assertSame(names);
        names.forEach(name -> host.pack(name, OPTIONS));
        awaitStored(names.size() * 2 * FRAGMENTS);
        assertSame(names);
    }

    /** The packer goes on after the fault. It may give up with EAGAIN, or for lack of nodes. */
    private void packWithFault(String name, PackStep step, Runnable fault) {
        var pending = new AtomicBoolean(true);
        host.packer()
                .observe(
                        reached -> {
                            if (reached == step && pending.getAndSet(false)) {
                                fault.run();
                            }
                        });
        try {
            var _ = host.pack(name, 0, OPTIONS);
        } catch (FsException e) {
            assertTrue(e.errno() == Errno.EAGAIN || e.errno() == Errno.ENXIO, e::toString);
        }
        assertFalse(pending.get(), "the packer has reached " + step);
    }

    @Test
    void aNodeIsKilledAtEachStep() throws IOException {
        killAtEachStep(
                0,
                () -> {},
                (name, step, meanwhile) -> {
                    // This node has a replica, and gets a fragment.
                    String node = host.places(name, 0).replicas().getFirst();
                    packWithFault(
                            name,
                            step,
                            () -> {
                                cluster.kill9(node);
                                meanwhile.run();
                            });
                    cluster.startServer(node);
                    Cluster.await(
                            WAIT,
                            node,
                            () -> StoreDamage.metric(cluster, node, "keelfs_store_chunks") > 0);
                });
    }

    @Test
    void theMetadataServerIsKilledAtEachStep() throws IOException {
        killAtEachStep(
                1,
                this::restartNodes,
                (name, step, meanwhile) ->
                        packWithFault(
                                name,
                                step,
                                () -> {
                                    cluster.kill9("metadata1");
                                    cluster.startServer("metadata1");
                                    meanwhile.run();
                                    awaitAllNodes();
                                }));
    }

    /**
     * Only reports find the fragments of a draft that the server has lost. A node reports at its
     * start, and every 10 minutes.
     */
    private void restartNodes() {
        IntStream.rangeClosed(1, FRAGMENTS).forEach(i -> cluster.kill9("node" + i));
        cluster.up();
        awaitAllNodes();
    }

    @Test
    void thePackerIsKilledAtEachStep() throws IOException {
        Path state = directory.resolve("killed");
        killAtEachStep(
                1,
                () -> {},
                (name, step, meanwhile) -> {
                    Process packer =
                            new ProcessBuilder(
                                            System.getProperty("java.home") + "/bin/java",
                                            "-XX:TieredStopAtLevel=1",
                                            "-XX:+UseSerialGC",
                                            "--enable-native-access=ALL-UNNAMED",
                                            "-cp",
                                            System.getProperty("java.class.path"),
                                            StoppingPacker.class.getName(),
                                            cluster.config("mount1").toString(),
                                            state.toString(),
                                            name,
                                            step.name())
                                    .redirectErrorStream(true)
                                    .redirectOutput(
                                            cluster.directory().resolve("log/packer.log").toFile())
                                    .start();
                    try {
                        Cluster.await(
                                WAIT,
                                "the step " + step,
                                () -> !packer.isAlive() || Files.exists(state.resolve("stopped")));
                        assertTrue(packer.isAlive(), () -> cluster.log("packer"));
                    } finally {
                        packer.destroyForcibly().onExit().join();
                    }
                    Files.delete(state.resolve("stopped"));
                    // The next process with this state directory ends the dead session.
                    try (var next = new PackHost(cluster, "killed")) {
                        meanwhile.run();
                        boolean stays =
                                step == PackStep.DONE && next.places(name, 0).replicas().isEmpty();
                        assertEquals(
                                stays ? Fate.ALREADY_PACKED : Fate.PACKED,
                                next.pack(name, 0, OPTIONS).fate());
                    }
                });
    }

    @Test
    void aSharedDeviceIsUsedAfterItsSnapshotWasPacked() {
        var twin = new byte[64 * SECTOR];
        new Random(1).nextBytes(twin);
        try (var other = new PackHost(cluster, "other")) {
            host.devices().create("disk", twin.length, true);
            try (Attachment one = host.devices().attach("disk", false);
                    Attachment two = other.devices().attach("disk", false)) {
                one.device().write(0, ByteBuffer.wrap(twin));
                for (int round = 0; round < 3; round++) {
                    String snapshot = "then" + round;
                    byte[] then = twin.clone();
                    host.devices().snapshot("disk", snapshot);
                    assertEquals(
                            Fate.PACKED, host.pack("block-devices/" + snapshot, 0, OPTIONS).fate());
                    awaitStored((round + 1) * FRAGMENTS);
                    // The first use after the packing is a read, a write or a trim.
                    for (int use = round; use < round + 3; use++) {
                        use(use, one.device(), twin);
                        assertHolds(twin, use == round ? one.device() : two.device());
                    }
                    assertHolds(twin, one.device());
                    assertArrayEquals(then, other.read("block-devices/" + snapshot, then.length));
                }
            }
        }
    }

    private static void use(int use, BlockDevice device, byte[] twin) {
        int at = 5 * use * SECTOR;
        if (use % 3 == 1) {
            Arrays.fill(twin, at, at + 2 * SECTOR, (byte) use);
            device.write(at, ByteBuffer.wrap(twin, at, 2 * SECTOR));
        } else if (use % 3 == 2) {
            Arrays.fill(twin, at, at + 2 * SECTOR, (byte) 0);
            device.trim(at, 2 * SECTOR);
        }
    }

    private static void assertHolds(byte[] twin, BlockDevice device) {
        var read = new byte[twin.length];
        device.read(0, ByteBuffer.wrap(read));
        assertArrayEquals(twin, read);
    }
}
