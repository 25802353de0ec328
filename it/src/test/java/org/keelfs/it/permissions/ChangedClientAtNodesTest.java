package org.keelfs.it.permissions;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.Digest;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.SectorHash;
import org.keelfs.register.ValueRun;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MetadataProto.CloneCommandValue;
import org.keelfs.wire.proto.MetadataProto.Layout;

/** A malicious client with the role writer takes its capabilities to real storage nodes. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class ChangedClientAtNodesTest {
    private static final Duration SHELL = Duration.ofSeconds(60);
    private static final SectorRun FIRST = new SectorRun(0, 1);
    private static final List<SectorOutcome> REFUSED =
            Collections.nCopies(3, new SectorOutcome.CapabilityRefused(false));

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().start(directory.resolve("run"));
        cluster.keelfs(
                        "pki",
                        "issue",
                        "attacker=client",
                        "--pki",
                        cluster.directory().resolve("pki").toString())
                .orThrow();
        cluster.admin("host", "set", "attacker", "--role", "writer", "--uids", "" + RawSession.UID)
                .orThrow();
    }

    /** Root writes a file. Returns its inode number. */
    private long file(String name, String mode) {
        return Long.parseLong(
                sh("echo first > $0; chmod %s $0; sync $0; stat -c %%i $0"
                                .formatted(mode)
                                .replace("$0", name))
                        .strip());
    }

    private String sh(String script) {
        return cluster.shell("set -e; " + script, SHELL).orThrow();
    }

    /** A new process has no cache. */
    private String stored(String name) {
        return cluster.admin("get", name, "-").orThrow();
    }

    private static RegisterRequest erase(RawSession by, Layout layout, boolean repair) {
        return new RegisterRequest.Write(
                new ChunkId(layout.getChunk()),
                layout.getEpoch(),
                FIRST,
                new Timestamp(layout.getEpoch(), 1L << 40, by.id()),
                null,
                repair);
    }

    private static RegisterRequest read(Layout layout, long epoch) {
        return new RegisterRequest.Read(new ChunkId(layout.getChunk()), epoch, FIRST);
    }

    private static List<Timestamp> versions(List<SectorOutcome> answers) {
        return answers.stream()
                .flatMap(
                        answer ->
                                answer
                                                instanceof
                                                SectorOutcome.Replied(
                                                        RegisterReply.Values(var values))
                                        ? values.stream().map(ValueRun::timestamp)
                                        : Stream.empty())
                .toList();
    }

    private static void assertChangesNothing(RawSession attacker, Layout layout) throws Exception {
        var chunk = new ChunkId(layout.getChunk());
        long epoch = layout.getEpoch();
        var hole = List.of(new ValueRun(FIRST, Timestamp.ZERO, null));
        for (RegisterRequest request :
                List.of(
                        erase(attacker, layout, true),
                        erase(attacker, layout, false),
                        new RegisterRequest.Promise(chunk, epoch, null),
                        new RegisterRequest.Stage(chunk, epoch, hole),
                        new RegisterRequest.Install(chunk, epoch, hole, Digest.EMPTY))) {
            assertEquals(REFUSED, attacker.send(layout, request), request::toString);
        }
    }

    @Test
    void theRightToReadOverwritesNothing() throws Exception {
        long inode = file("public", "644");
        try (var attacker = new RawSession(cluster, "attacker")) {
            assertChangesNothing(attacker, attacker.layout(inode, false, want -> want));
            Layout fresh =
                    attacker.layout(inode, false, want -> want.setNewEpoch(true).setChange(true));
            assertTrue(fresh.getOpen(), "the server has sealed it");
            assertTrue(versions(attacker.send(fresh, read(fresh, fresh.getEpoch()))).size() >= 2);
            assertChangesNothing(attacker, fresh);
        }
        assertEquals("first\n", stored("public"));
    }

    @Test
    void anOldCapabilityReadsNoLaterBytes() throws Exception {
        long inode = file("later", "644");
        try (var attacker = new RawSession(cluster, "attacker")) {
            Layout layout = attacker.layout(inode, false, want -> want);
            Timestamp allowed =
                    versions(attacker.send(layout, read(layout, layout.getEpoch()))).getFirst();
            attacker.end();
            sh("chmod 600 later; echo second | dd of=later conv=notrunc,fsync status=none");
            var chunk = new ChunkId(layout.getChunk());
            for (long epoch : new long[] {0, layout.getEpoch(), layout.getEpoch() + 1, -1}) {
                assertEquals(
                        REFUSED,
                        attacker.send(layout, new RegisterRequest.Fetch(chunk, epoch, FIRST)));
                versions(attacker.send(layout, read(layout, epoch)))
                        .forEach(version -> assertEquals(allowed, version));
            }
        }
    }

    @Test
    void theOwnerOfACloneDoesNotChangeTheOriginal() throws Exception {
        long original = file("original", "644");
        long own =
                Long.parseLong(
                        sh("touch own; chown %d own; sync own; stat -c %%i own"
                                        .formatted(RawSession.UID))
                                .strip());
        try (var attacker = new RawSession(cluster, "attacker")) {
            long chunk = attacker.layout(original, false, want -> want.setFreeze(true)).getChunk();
            var clone =
                    CloneCommandValue.newBuilder()
                            .setSource(original)
                            .setTarget(own)
                            .setCount(1)
                            .setSize(6);
            assertEquals(
                    0,
                    attacker.submit(MetadataProto.Command.newBuilder().setClone(clone)).getErrno());
            Layout shared = attacker.layout(own, true, want -> want.setNewEpoch(true));
            assertEquals(chunk, shared.getChunk());
            assertChangesNothing(attacker, shared);
        }
        assertEquals("first\n", stored("original"));
    }

    @Test
    void aFormerWriterDoesNotChangeALaterClone() throws Exception {
        long inode = file("common", "666");
        sh("head -c 64M /dev/zero | tr '\\0' x >> common; sync common");
        try (var attacker = new RawSession(cluster, "attacker")) {
            Layout layout = attacker.layout(inode, true, want -> want.setChange(true));
            assertTrue(layout.getWritable() && layout.getOpen(), "it goes on in the epoch of root");
            attacker.handOvers = List.of(layout.getBefore());
            sh("cp common copy; sync copy");
            long copy = Long.parseLong(sh("stat -c %i copy").strip());
            attacker.handOvers = List.of();
            long accepted =
                    attacker.send(layout, erase(attacker, layout, false)).stream()
                            .filter(
                                    answer ->
                                            answer
                                                    instanceof
                                                    SectorOutcome.Replied(RegisterReply.Stored _))
                            .count();
            assertTrue(accepted < 2, "a majority has a later epoch");
            assertEquals(
                    layout.getChunk(),
                    attacker.layout(copy, false, want -> want).getChunk(),
                    "cp has cloned");
        }
        assertTrue(stored("copy").startsWith("first\n"));
    }

    private static long staleReplicas(RawSession attacker, Layout layout) throws Exception {
        return attacker.send(layout, read(layout, layout.getEpoch())).stream()
                .filter(answer -> answer instanceof SectorOutcome.Replied(RegisterReply.Stale _))
                .count();
    }

    @Test
    void aFormerWriterDoesNotChangeWhatRootHasRead() throws Exception {
        long inode = file("delivered", "666");
        try (var attacker = new RawSession(cluster, "attacker")) {
            Layout layout = attacker.layout(inode, true, want -> want.setChange(true));
            attacker.handOvers = List.of(layout.getBefore());
            assertEquals("first\n", sh("chmod 600 delivered; cat delivered"));
            attacker.send(layout, erase(attacker, layout, false));
        }
        assertEquals("first\n", stored("delivered"));
    }

    @Test
    void aNewSmallFileIsSealedBeforeItsFirstReaderComes() throws Exception {
        long inode =
                Long.parseLong(
                        sh("truncate -s 9 idle; chmod 666 idle; sync idle; stat -c %i idle")
                                .strip());
        try (var writer = new RawSession(cluster, "attacker")) {
            Layout layout =
                    writer.layout(
                            inode,
                            true,
                            want ->
                                    want.setWrite(true)
                                            .setWrappedKey(ByteString.copyFromUtf8("key")));
            assertEquals(0, staleReplicas(writer, layout));
            await().atMost(Duration.ofSeconds(30)).until(() -> staleReplicas(writer, layout) >= 2);
        }
    }

    @Test
    void rootReadsNoOldCacheAfterAnUnreportedWrite() throws Exception {
        long inode = file("unreported", "666");
        try (var attacker = new RawSession(cluster, "attacker")) {
            Layout layout = attacker.layout(inode, true, want -> want.setChange(true));
            attacker.send(layout, erase(attacker, layout, false));
            assertEquals("\0".repeat(6), sh("chmod 600 unreported; cat unreported"));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"lease", "session", "snapshot"})
    void aCapabilityEndsSoonAfterIts(String right) throws Exception {
        long inode = file(right, "666");
        try (var attacker = new RawSession(cluster, "attacker")) {
            Layout layout = attacker.layout(inode, true, want -> want.setChange(true));
            await().during(Duration.ofMillis(500))
                    .until(() -> staleReplicas(attacker, layout) == 0);
            switch (right) {
                case "lease" -> sh("chmod 600 lease");
                case "session" -> attacker.end();
                default -> cluster.admin("snapshot", "create", "s").orThrow();
            }
            await().until(() -> staleReplicas(attacker, layout) >= 2);
        }
        if (right.equals("snapshot")) {
            cluster.admin("snapshot", "remove", "s").orThrow();
        }
    }

    /** Gives each replica its own second sector, under one timestamp. The fill 0 is a hole. */
    private void writeDifferentBytes(long inode, int... fills) throws Exception {
        try (var pool = new BufferPool("sectors", 16 << 20);
                var attacker = new RawSession(cluster, "attacker")) {
            Layout layout = attacker.layout(inode, true, want -> want.setChange(true));
            for (int i = 0; i < fills.length; i++) {
                PayloadBuffer sector = sector(pool, fills[i]);
                attacker.send(
                        layout.toBuilder()
                                .clearReplicas()
                                .addReplicas(layout.getReplicas(i))
                                .build(),
                        new RegisterRequest.Write(
                                new ChunkId(layout.getChunk()),
                                layout.getEpoch(),
                                new SectorRun(1, 1),
                                new Timestamp(layout.getEpoch(), 1L << 40, attacker.id()),
                                fills[i] == 0 ? null : sector,
                                false));
                sector.release();
            }
        }
    }

    private static PayloadBuffer sector(BufferPool pool, int fill) {
        var bytes = new byte[Payload.CRC_AT];
        Arrays.fill(bytes, (byte) fill);
        var crc = new CRC32C();
        crc.update(bytes);
        PayloadBuffer sector = pool.allocate(Payload.STORED_SECTOR_BYTES);
        sector.bytes()
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(0, bytes)
                .putInt(Payload.CRC_AT, (int) crc.getValue());
        return sector;
    }

    @Test
    void fsckMakesTheBytesOfReplicasEqual() throws Exception {
        sh("for f in two three; do seq 500000 >$f; chmod 666 $f; sync $f; done");
        writeDifferentBytes(Long.parseLong(sh("stat -c %i two").strip()), 1, 0, 0);
        writeDifferentBytes(Long.parseLong(sh("stat -c %i three").strip()), 1, 0, 2);
        assertEquals(List.of("left /two", "left /three"), differentBytes());
        assertEquals(List.of("repaired /two", "left /three"), differentBytes("--repair"));
        assertEquals(List.of("repaired /three"), differentBytes("--repair", "--from-one-replica"));
        assertEquals(List.of(), differentBytes());
        String lines = sh("seq 500000");
        assertTrue(
                stored("two")
                        .equals(
                                lines.substring(0, 4096)
                                        + "\0".repeat(4096)
                                        + lines.substring(8192)));
    }

    private List<String> differentBytes(String... options) {
        return cluster.admin(
                        Stream.concat(Stream.of("fsck", "--deep"), Stream.of(options))
                                .toArray(String[]::new))
                .output()
                .lines()
                .filter(line -> line.contains("the bytes differ"))
                .map(line -> line.replaceFirst(".*?(left|repaired).*?(/\\w+).*", "$1 $2"))
                .toList();
    }

    @Test
    void theServerSealsForAReaderWhileANodeIsDeadAndHealingIsPaused() throws Exception {
        cluster.admin("heal", "pause").orThrow();
        cluster.kill9("node2");
        try (var attacker = new RawSession(cluster, "attacker")) {
            for (String inode :
                    sh("mkdir new; for i in $(seq 20); do echo $i > new/$i; done; sync new/*; stat -c %i new/*")
                            .lines()
                            .toList()) {
                Layout layout = attacker.layout(Long.parseLong(inode), false, want -> want);
                assertTrue(layout.getOpen() && layout.getReadOnly());
                assertEquals(
                        2, versions(attacker.send(layout, read(layout, layout.getEpoch()))).size());
            }
        } finally {
            cluster.up();
            cluster.admin("heal", "resume").orThrow();
        }
    }

    /** A version of a far epoch would win against all later writes. */
    @Test
    void aFormerSealerDoesNotHideLaterWrites() throws Exception {
        long inode = file("planted", "666");
        try (var attacker = new RawSession(cluster, "attacker")) {
            Layout layout =
                    attacker.layout(inode, true, want -> want.setChange(true).setNewEpoch(true));
            var far = new Timestamp(layout.getEpoch() + (1L << 40), 1, attacker.id());
            attacker.send(
                    layout,
                    new RegisterRequest.Install(
                            new ChunkId(layout.getChunk()),
                            layout.getEpoch(),
                            List.of(new ValueRun(FIRST, far, null)),
                            SectorHash.of(FIRST, far)));
        }
        sh("chmod 600 planted; echo second | dd of=planted conv=notrunc,fsync status=none");
        assertEquals("second\n", stored("planted"));
    }

    @Test
    void aChmodEndsTheWritesToASharedDevice() throws Exception {
        cluster.admin("block", "create", "disk", "--size", "1M", "--shared").orThrow();
        long inode =
                Long.parseLong(
                        sh("cd block-devices; chmod 755 .; chmod 666 disk; sync . disk; stat -c %i disk")
                                .strip());
        try (var attacker = new RawSession(cluster, "attacker")) {
            Layout layout =
                    attacker.layout(
                            inode,
                            false,
                            want ->
                                    want.setShared(true)
                                            .setWrite(true)
                                            .setWrappedKey(ByteString.copyFromUtf8("key")));
            assertEquals(0, staleReplicas(attacker, layout));
            // This mode leaves the right, so only the fence can end the epoch.
            sh("chmod 606 block-devices/disk; sync block-devices/disk");
            assertTrue(staleReplicas(attacker, layout) >= 2);
        }
    }

    @Test
    void aWriterStagesInNoOlderEpoch() throws Exception {
        long inode = file("staged", "666");
        try (var attacker = new RawSession(cluster, "attacker")) {
            Layout layout =
                    attacker.layout(inode, true, want -> want.setChange(true).setNewEpoch(true));
            assertEquals(
                    REFUSED,
                    attacker.send(
                            layout,
                            new RegisterRequest.Stage(
                                    new ChunkId(layout.getChunk()),
                                    layout.getEpoch() - 1,
                                    List.of(new ValueRun(FIRST, Timestamp.ZERO, null)))));
        }
    }
}
