package org.keelfs.client.quorum;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.quorum.ChunkIo.ChunkLookup;
import org.keelfs.client.quorum.MemoryNode.Mood;
import org.keelfs.model.InodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;

/** The answer to "what does this write wait for?". */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class AwaitedNodesTest {
    private static final InodeId FILE = new InodeId(7);

    @ParameterizedTest
    @EnumSource(names = {"DOWN", "SILENT"})
    void nodesWithoutAnAnswerAreNamedAtEachMoment(Mood mood) {
        try (var cluster = new MemoryCluster(1);
                ChunkIo mount = cluster.mount(new QuorumConfig(256, 200, 100, 20_000))) {
            var chunk =
                    mount.open(List.of(ChunkLookup.create(FILE, 0, new byte[] {1})))
                            .join()
                            .getFirst()
                            .chunk();
            assertNotNull(chunk);
            cluster.nodes.subList(0, 2).forEach(node -> node.mood = mood);
            PayloadBuffer bytes = cluster.replies.allocate(Payload.STORED_SECTOR_BYTES);
            CompletableFuture<Integer> write =
                    mount.write(
                            chunk, new SectorRun(0, 1), mount.nextTimestamp(chunk), bytes, _ -> {});
            await().until(() -> !mount.awaitedNodes(FILE).isEmpty());
            await().pollInterval(Duration.ofMillis(1))
                    .during(Duration.ofSeconds(1))
                    .until(() -> mount.awaitedNodes(FILE).matches("node1 at .*, node2 at .*"));
            cluster.nodes.forEach(node -> node.mood = Mood.WELL);
            write.join();
        }
    }
}
