package org.keelfs.client.quorum;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.client.quorum.ChunkIo.ChunkLookup;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterRequest;
import org.keelfs.wire.NameHash;
import org.keelfs.wire.proto.MetadataProto.Replica;

/** Which node a mount reads from, by its location. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class NearReadsTest {
    private static final int TURN_SECTORS = 256;
    private static final int READS = 6;

    /** No node is late or slow within the time of a test. */
    private static final QuorumConfig CONFIG =
            new QuorumConfig(READS * TURN_SECTORS, 2_000_000, 2_000_000, 40_000);

    @AutoClose private final MemoryCluster cluster = new MemoryCluster(4);
    private final AtomicIntegerArray reads = new AtomicIntegerArray(3);

    /** Reads one sector of each MiB. Returns the number of reads that each node has got. */
    private String read(ClientLocation location, Runnable afterWrites) {
        try (ChunkIo mount = cluster.mount(CONFIG, location)) {
            var want = ChunkLookup.create(new InodeId(7), 0, new byte[] {1});
            OpenChunk chunk =
                    Objects.requireNonNull(mount.open(List.of(want)).join().getFirst().chunk());
            var runs =
                    IntStream.range(0, READS)
                            .mapToObj(i -> new SectorRun(i * TURN_SECTORS, 1))
                            .toList();
            for (SectorRun run : runs) {
                var bytes = cluster.replies.allocate(Payload.STORED_SECTOR_BYTES);
                var _ = mount.write(chunk, run, mount.nextTimestamp(chunk), bytes, _ -> {}).join();
            }
            await().until(() -> !chunk.awaitsAnswer());
            IntStream.range(0, 3).forEach(this::countReads);
            afterWrites.run();
            runs.forEach(run -> mount.read(chunk, run, List.of()).join().release());
            return reads.toString();
        }
    }

    private void countReads(int node) {
        cluster.nodes.get(node).refusal =
                request -> {
                    reads.addAndGet(node, request instanceof RegisterRequest.Read ? 1 : 0);
                    return false;
                };
    }

    @Test
    void aMountReadsFromItsRack() {
        assertEquals("[0, 6, 0]", read(new ClientLocation("client", "rack2"), () -> {}));
    }

    @Test
    void theHostComesBeforeTheRack() {
        assertEquals("[0, 0, 6]", read(new ClientLocation("host3", "rack2"), () -> {}));
    }

    @Test
    void withoutANearNodeTheNodesTakeTurns() {
        assertEquals("[2, 2, 2]", read(new ClientLocation("client", "rack9"), () -> {}));
    }

    @Test
    void aNearNodeThatIsDownIsReplaced() {
        var _ =
                read(
                        new ClientLocation("client", "rack2"),
                        () -> cluster.nodes.get(1).mood = MemoryNode.Mood.DOWN);
        assertEquals(READS, reads.get(0) + reads.get(2));
    }

    /** Each node is given as its address, its host's name and its rack. */
    private static List<Distance> distances(ClientLocation client, String... nodes) {
        var distances = new NodeDistances(client);
        for (int i = 0; i < nodes.length; i++) {
            String[] words = nodes[i].split(" ", -1);
            distances.learn(
                    new NodeId(i + 1),
                    Replica.newBuilder()
                            .setHost(words[0])
                            .setHostnameHash(NameHash.of(words[1]))
                            .setRackHash(NameHash.of(words[2]))
                            .build());
        }
        return IntStream.rangeClosed(1, nodes.length)
                .mapToObj(i -> distances.of(new NodeId(i)))
                .toList();
    }

    @Test
    void theDefaultRackIsThatOfANodeOnThisHost() {
        assertEquals(
                List.of(Distance.RACK, Distance.HOST, Distance.OTHER),
                distances(
                        new ClientLocation("b", ""),
                        "a.example a r1",
                        "b.example b.example r1",
                        "bb.example bb r2"));
    }

    @Test
    void theNodesOfALocalClusterAreEqualUnlessTheMountHasARack() {
        String[] nodes = {"127.0.0.1 host1 rack1", "::1 host2 rack2", "localhost host3 rack3"};
        assertEquals(
                List.of(Distance.HOST, Distance.HOST, Distance.HOST),
                distances(new ClientLocation("b", ""), nodes));
        assertEquals(
                List.of(Distance.OTHER, Distance.HOST, Distance.OTHER),
                distances(new ClientLocation("b", "rack2"), nodes));
    }
}
