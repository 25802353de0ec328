package org.keelfs.node;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.node.store.StoreLock;
import org.keelfs.node.store.TestSectors;
import org.keelfs.register.Digest;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterReply.Reason;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ValueRun;
import org.keelfs.security.capability.CapabilityPermissions;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.MetadataProto.DropChunk;
import org.keelfs.wire.proto.MetadataProto.Revocation;
import org.keelfs.wire.proto.NodeProto.Capability;

/** A node as clients meet it: TLS, capabilities, the log on a disk, restarts. */
@Timeout(60)
class RunningNodeTest {
    private static final ChunkId CHUNK = new ChunkId(42);
    private static final long EPOCH = 5;

    @TempDir Path directory;
    private TestCluster cluster;

    @BeforeEach
    void start() throws Exception {
        cluster = new TestCluster(directory);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private static Timestamp at(long counter) {
        return new Timestamp(EPOCH, counter, TestCluster.SESSION);
    }

    private static RegisterRequest.Write write(int first, int count, long counter, Payload bytes) {
        return new RegisterRequest.Write(
                CHUNK, EPOCH, new SectorRun(first, count), at(counter), bytes);
    }

    private static RegisterRequest.Read read(int first, int count) {
        return new RegisterRequest.Read(CHUNK, EPOCH, new SectorRun(first, count));
    }

    private static List<ValueRun> values(RegisterReply reply) {
        if (reply instanceof RegisterReply.Values(var values)) {
            return values;
        }
        throw new AssertionError("values expected, not " + reply);
    }

    @Test
    void whatWasWrittenIsReadAlsoAfterARestart() throws Exception {
        var one = TestSectors.of(256, 1);
        var two = TestSectors.of(3, 2);
        assertEquals(
                List.of(
                        new RegisterReply.Stored(256, Digest.EMPTY),
                        new RegisterReply.Stored(3, Digest.EMPTY),
                        new RegisterReply.Stored(0, Digest.EMPTY)),
                cluster.ask(
                        write(0, 256, 1, one),
                        write(300, 3, 2, two),
                        write(301, 1, 1, TestSectors.of(1, 3))));
        for (int restart = 0; restart < 2; restart++) {
            var values = values(cluster.ask(read(0, 400)).getFirst());
            assertEquals(2, values.size());
            assertArrayEquals(
                    TestSectors.bytes(one), TestSectors.bytes(values.getFirst().payload()));
            assertEquals(new SectorRun(300, 3), values.getLast().run());
            assertEquals(at(2), values.getLast().timestamp());
            assertArrayEquals(
                    TestSectors.bytes(two), TestSectors.bytes(values.getLast().payload()));
            cluster.stopNode();
            cluster.startNode();
        }
        assertEquals(
                cluster.registrations.getFirst().getStoreIdentity(),
                cluster.registrations.getLast().getStoreIdentity());
    }

    @Test
    void aFlippedByteIsDetectedAndHealedByAWriteOfTheSameValue() throws Exception {
        var bytes = TestSectors.of(4, 1);
        assertEquals(
                List.of(new RegisterReply.Stored(4, Digest.EMPTY)),
                cluster.ask(write(8, 4, 1, bytes)));
        byte[] sector = TestSectors.bytes(bytes.sectors(2, 1));
        assertEquals(1, cluster.flip(Arrays.copyOfRange(sector, 100, 200)));
        assertEquals(List.of(new RegisterReply.Refused(Reason.DAMAGED)), cluster.ask(read(8, 4)));
        assertEquals(1, values(cluster.ask(read(8, 2)).getFirst()).size());
        assertEquals(List.of(new RegisterReply.Refused(Reason.DAMAGED)), cluster.ask(read(10, 1)));
        // A sealer may give it back, but not change it. A reader could forge the bytes.
        assertEquals(
                List.of(new SectorOutcome.CapabilityRefused(false)),
                cluster.send(
                        c -> c.toBuilder().setRights(CapabilityPermissions.READ).build(),
                        write(10, 1, 1, bytes.sectors(2, 1))));
        UnaryOperator<Capability> reader =
                c ->
                        c.toBuilder()
                                .setRights(CapabilityPermissions.READ | CapabilityPermissions.SEAL)
                                .build();
        assertEquals(
                List.of(new SectorOutcome.CapabilityRefused(false)),
                cluster.send(reader, write(10, 1, 2, bytes.sectors(2, 1))));
        assertEquals(
                List.of(new SectorOutcome.Replied(new RegisterReply.Stored(0, Digest.EMPTY))),
                cluster.send(reader, write(10, 1, 1, bytes.sectors(2, 1))));
        var value = values(cluster.ask(read(10, 1)).getFirst()).getFirst();
        assertArrayEquals(sector, TestSectors.bytes(value.payload()));
    }

    @Test
    void capabilitiesAreChecked() throws Exception {
        var request = write(0, 1, 1, TestSectors.of(1, 1));
        var refused = List.of(new SectorOutcome.CapabilityRefused(false));
        assertEquals(
                List.of(new SectorOutcome.CapabilityRefused(true)),
                cluster.send(c -> c.toBuilder().setExpiresMs(1).build(), request));
        assertEquals(refused, cluster.send(c -> c.toBuilder().setChunk(1).build(), request));
        assertEquals(
                refused, cluster.send(c -> c.toBuilder().setEpoch(EPOCH - 1).build(), request));
        assertEquals(
                refused,
                cluster.send(
                        c -> c.toBuilder().setRights(CapabilityPermissions.READ).build(), request));
        assertEquals(
                refused,
                cluster.send(
                        c ->
                                c.toBuilder()
                                        .setCertificate(
                                                com.google.protobuf.ByteString.copyFrom(
                                                        new byte[32]))
                                        .build(),
                        request));
        assertEquals(
                List.of(new SectorOutcome.Replied(new RegisterReply.Refused(Reason.NOT_A_MEMBER))),
                cluster.send(c -> c.toBuilder().clearMembers().addMembers(1).build(), request));
        assertEquals(
                List.of(new SectorOutcome.Replied(new RegisterReply.Stored(1, Digest.EMPTY))),
                cluster.send(UnaryOperator.identity(), request));
    }

    @Test
    void aReaderGetsNothingButReads() throws Exception {
        var run = new SectorRun(0, 1);
        cluster.ask(write(0, 1, 1, TestSectors.of(1, 1)));
        UnaryOperator<Capability> reader =
                c -> c.toBuilder().setRights(CapabilityPermissions.READ).setEpoch(EPOCH).build();
        var refused = List.of(new SectorOutcome.CapabilityRefused(false));
        for (RegisterRequest request :
                List.of(
                        new RegisterRequest.Write(
                                CHUNK, EPOCH, run, at(1), TestSectors.of(1, 2), true),
                        new RegisterRequest.Write(CHUNK, EPOCH, run, at(2), null),
                        new RegisterRequest.Promise(CHUNK, EPOCH, null),
                        new RegisterRequest.Fetch(CHUNK, EPOCH, run),
                        new RegisterRequest.Stage(CHUNK, EPOCH, List.of()),
                        new RegisterRequest.Install(CHUNK, EPOCH, List.of(), Digest.EMPTY),
                        new RegisterRequest.Probe(CHUNK, -1))) {
            assertEquals(refused, cluster.send(reader, request), request::toString);
        }
        for (RegisterRequest request :
                List.of(read(0, 1), new RegisterRequest.Stamps(CHUNK, EPOCH, run))) {
            assertInstanceOf(SectorOutcome.Replied.class, cluster.send(reader, request).getFirst());
        }
    }

    @Test
    void onlyAHealerUsesTheEpochThatNeverEnds() throws Exception {
        var fetch = new RegisterRequest.Fetch(CHUNK, 0, new SectorRun(0, 1));
        cluster.ask(write(0, 1, 1, TestSectors.of(1, 1)));
        int allOfAClient =
                CapabilityPermissions.READ
                        | CapabilityPermissions.WRITE
                        | CapabilityPermissions.SEAL;
        assertEquals(
                List.of(new SectorOutcome.CapabilityRefused(false)),
                cluster.send(c -> c.toBuilder().setRights(allOfAClient).build(), fetch));
        assertInstanceOf(
                SectorOutcome.Replied.class,
                cluster.send(
                                c -> c.toBuilder().setRights(CapabilityPermissions.HEAL).build(),
                                fetch)
                        .getFirst());
    }

    @Test
    void aRevokedClientLosesItsConnectionAndGetsNoOther() throws Exception {
        var request = write(0, 1, 1, TestSectors.of(1, 1));
        cluster.ask(request);
        long now = System.currentTimeMillis();
        cluster.revocations.add(Revocation.newBuilder().setName("client1").setUntilMs(now).build());
        Awaitility.await()
                .ignoreExceptions()
                .until(
                        () -> {
                            ExecutionException refused =
                                    assertThrows(
                                            ExecutionException.class, () -> cluster.ask(request));
                            return refused.getMessage().contains("revoked");
                        });
    }

    @Test
    void aFencedDeletionLeavesTheFloor() throws Exception {
        assertEquals(
                List.of(new RegisterReply.Stored(1, Digest.EMPTY)),
                cluster.ask(write(0, 1, 1, TestSectors.of(1, 1))));
        cluster.drops.add(
                DropChunk.newBuilder().setChunk(CHUNK.value()).setFencedEpoch(EPOCH + 1).build());
        assertEquals(CHUNK.value(), cluster.dropped.poll(10, TimeUnit.SECONDS));
        for (int restart = 0; restart < 2; restart++) {
            assertEquals(
                    List.of(new RegisterReply.Stale(EPOCH + 1)),
                    cluster.ask(write(0, 1, 2, TestSectors.of(1, 2))));
            cluster.stopNode();
            cluster.startNode();
        }
    }

    @Test
    void aNodeThatLostDataStaysNonVotingAndOneThatIsReplacedStops() throws Exception {
        assertEquals(
                List.of(new RegisterReply.Stored(1, Digest.EMPTY)),
                cluster.ask(write(0, 1, 1, TestSectors.of(1, 1))));
        cluster.busy.set(2);
        for (long told : List.of(EPOCH + 1, 0L)) {
            cluster.stopNode();
            cluster.nonVotingEpoch = told;
            cluster.startNode();
            assertEquals(List.of(new RegisterReply.Unsealed(0)), cluster.ask(read(0, 1)));
        }
        assertEquals(5, cluster.registrations.size());
        assertEquals(List.of(), cluster.failures);
        cluster.refusal = "another process serves this store";
        long deadline = System.nanoTime() + 10_000_000_000L;
        while (cluster.failures.isEmpty()) {
            assertTrue(System.nanoTime() < deadline, "the node ends");
            Thread.onSpinWait();
        }
        var failure = assertInstanceOf(FsException.class, cluster.failures.getFirst());
        assertEquals(Errno.EBUSY, failure.errno());
        assertEquals(
                List.of(new RegisterReply.Refused(Reason.NOT_A_MEMBER)), cluster.ask(read(0, 1)));
    }

    @Test
    void aFullDiskTakesPromisesAndDeletionsButNoSectors() throws Exception {
        assertEquals(
                List.of(new RegisterReply.Stored(1, Digest.EMPTY)),
                cluster.ask(write(0, 1, 1, TestSectors.of(1, 1))));
        cluster.stopNode();
        // A full node does not wait so long: room begins with what it is told to drop.
        cluster.heartbeatMs = 60_000;
        cluster.startNode(Map.of("reserve", "16777216M"));
        assertEquals(
                List.of(
                        new RegisterReply.Refused(Reason.NO_SPACE),
                        new RegisterReply.Stored(-1, Digest.EMPTY),
                        new RegisterReply.ProbeOk()),
                cluster.ask(
                        write(1, 1, 2, TestSectors.of(1, 2)),
                        new RegisterRequest.Write(CHUNK, EPOCH, new SectorRun(0, 1), at(3), null),
                        new RegisterRequest.Probe(CHUNK, EPOCH + 1)));
        cluster.drops.add(DropChunk.newBuilder().setChunk(CHUNK.value()).build());
        assertEquals(CHUNK.value(), cluster.dropped.poll(10, TimeUnit.SECONDS));
    }

    @Test
    void manyFramesAtOnceShareCommitsAndComeBackWhole() throws Exception {
        var answers = new ArrayList<Future<List<RegisterReply>>>();
        try (var clients = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i < 200; i++) {
                int number = i;
                answers.add(
                        clients.submit(
                                () ->
                                        cluster.ask(
                                                write(
                                                        number * 4,
                                                        4,
                                                        number + 1L,
                                                        TestSectors.of(4, number)),
                                                read(number * 4, 4))));
            }
            for (int i = 0; i < 200; i++) {
                var replies = answers.get(i).get();
                assertEquals(new RegisterReply.Stored(4, Digest.EMPTY), replies.getFirst());
                assertArrayEquals(
                        TestSectors.bytes(TestSectors.of(4, i)),
                        TestSectors.bytes(values(replies.getLast()).getFirst().payload()));
            }
        }
        assertEquals(List.of(), cluster.failures);
    }

    @Test
    void aSecondProcessIsKeptOff() {
        var refusal =
                assertThrows(IOException.class, () -> StoreLock.acquire(cluster.dataDirectory()));
        assertTrue(refusal.getMessage().contains("in use by another process"));
    }

    /** A list of all chunks would not fit into the heap of a full node. */
    @Test
    void aReportComesInPartsBetweenHeartbeats() throws Exception {
        List<Long> all = LongStream.rangeClosed(1, 9_000).boxed().toList();
        for (int from = 0; from < all.size(); from += 100) {
            var _ =
                    cluster.ask(
                            all.subList(from, from + 100).stream()
                                    .map(RunningNodeTest::trim)
                                    .toArray(RegisterRequest[]::new));
        }
        cluster.stopNode();
        cluster.reports.clear();
        cluster.startNode();
        await().until(() -> cluster.reports.size() == 3);
        assertEquals(all, cluster.reports.values().stream().flatMap(List::stream).toList());
    }

    private static RegisterRequest trim(long chunk) {
        return new RegisterRequest.Write(
                new ChunkId(chunk), EPOCH, new SectorRun(0, 1), at(1), null);
    }
}
