package org.keelfs.metadata.heal;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Clock;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.transaction.CreateVolumeTransaction;
import org.keelfs.model.Caller;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Chunks;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

final class ResizesTest {
    @TempDir Path directory;

    private static ReplicaSet set(int size) {
        return new ReplicaSet(IntStream.rangeClosed(1, size).mapToObj(NodeId::new).toList());
    }

    private static boolean put(Tables tables, InodeId file, long id, int size) {
        Chunks.add(
                tables, ChunkRow.created(new ChunkId(id), file, id, 1, new byte[0], set(size), 0));
        return true;
    }

    @Test
    void aChunkThatAppearsBehindAPassKeepsTheResizeGoing() {
        try (var log =
                LocalLog.open(
                        directory.resolve("store"), StoreBudget.SMALL, Thread::new, _ -> {})) {
            VolumeRow volume =
                    log.submitSynced(
                                    new CreateVolumeTransaction(
                                            "v", 1 << 20, 3, new byte[0], 0, 0, 1))
                            .join();
            InodeId file =
                    log.submitSynced(
                                    tables -> {
                                        tables.putVolume(volume.resized());
                                        CreateCommand.of(volume.root(), Name.of("f"), 0100600)
                                                .run(
                                                        tables,
                                                        new Origin(
                                                                new SessionId(0),
                                                                volume.id(),
                                                                Caller.ROOT,
                                                                1));
                                        return Objects.requireNonNull(
                                                        tables.entry(volume.root(), Name.of("f")))
                                                .inode();
                                    })
                            .join();
            Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
            var resizes =
                    new Resizes(
                            new ServiceContext(log, tasks::add, Clock.SYSTEM),
                            new NodeTable(List.of(), 1, 0),
                            _ -> false);
            Callable<Boolean> hasPassed =
                    () -> {
                        resizes.tick(tasks::add);
                        while (tasks.poll() instanceof Runnable task) {
                            task.run();
                        }
                        return resizes.hasNext() || resizes.status().isEmpty();
                    };
            for (long id : List.of(1L, 2L)) {
                log.submitSynced(tables -> put(tables, file, id, 1)).join();
                await().pollInSameThread().atMost(Duration.ofMinutes(1)).until(hasPassed);
                assertEquals(new ChunkId(id), resizes.next());
                log.submitSynced(tables -> put(tables, file, id, 3)).join();
                resizes.onTried(new ChunkId(id), "");
            }
            await().pollInSameThread().atMost(Duration.ofMinutes(1)).until(hasPassed);
            assertEquals(List.of(), resizes.status());
        }
    }
}
