package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.register.ReadRound;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.UnusedChunk;
import org.keelfs.wire.proto.PackProto.PackGrant;

/** When a mount asks for chunks in advance, and that it uses or gives back each of them. */
final class SpareChunksTest {
    private final Server server = new Server();
    private final AtomicLong yields = new AtomicLong();
    private final SpareChunks spares = new SpareChunks(server, yields);
    private long nowNs;

    /** Answers when {@link #answers} is done. */
    private static final class Server implements LayoutSource {
        final List<Integer> batches = new ArrayList<>();
        final Set<Long> unusedChunks = new HashSet<>();
        CompletableFuture<?> answers = CompletableFuture.completedFuture(null);
        long next = 100;
        boolean down;

        @Override
        public CompletableFuture<List<Layout>> layouts(List<LayoutWant> wants) {
            batches.add(wants.size());
            return answers.thenApply(
                    _ -> {
                        wants.forEach(want -> unusedChunks.add(want.getInode()));
                        return down
                                ? wants.stream()
                                        .map(
                                                _ ->
                                                        Layout.newBuilder()
                                                                .setErrno(Errno.EEXIST.number())
                                                                .build())
                                        .toList()
                                : Collections.nCopies(wants.size(), Layout.getDefaultInstance());
                    });
        }

        @Override
        public CompletableFuture<?> discard(List<UnusedChunk> chunks) {
            if (down) {
                return CompletableFuture.failedFuture(new FsException(Errno.EIO));
            }
            chunks.forEach(chunk -> unusedChunks.remove(chunk.getInode()));
            return CompletableFuture.completedFuture(null);
        }

        @Override
        public List<InodeId> nextInodes(int count) {
            return LongStream.range(next, next + count).mapToObj(InodeId::new).toList();
        }

        @Override
        public CompletableFuture<PackGrant> openPack(ChunkPosition at, long pack) {
            throw new AssertionError();
        }

        @Override
        public CompletableFuture<Boolean> sealed(ChunkId chunk, long epoch) {
            throw new AssertionError();
        }

        @Override
        public ReadRound.ReadLease lease(InodeId inode) {
            throw new AssertionError();
        }

        @Override
        public long session() {
            return 1;
        }

        @Override
        public long serverTimeMs() {
            return 0;
        }

        @Override
        public boolean mayRewrite(InodeId inode) {
            return true;
        }

        @Override
        public boolean isLeased(InodeId inode, boolean forWriting) {
            return true;
        }
    }

    /** Creates and stores files. Returns how many of them have got a spare chunk. */
    private int store(int files) {
        int taken = 0;
        for (int i = 0; i < files; i++) {
            var inode = new InodeId(server.next++);
            var spare = spares.take(inode, true);
            if (spare != null && spare.join().isPresent()) {
                assertTrue(server.unusedChunks.remove(inode.value()));
                taken++;
            }
            spares.onFirstChunk(inode, () -> new byte[1], nowNs);
        }
        return taken;
    }

    @Test
    void onlyALongRunGetsChunksAndEverMoreOfThem() {
        assertEquals(0, store(SpareChunks.RUN_MIN - 1));
        assertEquals(List.of(), server.batches);
        assertEquals(70, store(71));
        assertEquals(List.of(2, 4, 8, 16, 31, 31), server.batches);
    }

    @Test
    void aFileThatTheServerCreatesGetsItsChunkOnlyWithItsLease() {
        int _ = store(50);
        spares.withhold(new InodeId(server.next)).run();
        assertEquals(1, store(1));
        var _ = spares.withhold(new InodeId(server.next));
        assertEquals(0, store(1));
        assertEquals(Set.of(), server.unusedChunks);
    }

    @Test
    void slowOrScatteredFilesGetNone() {
        for (int i = 0; i < 100; i++) {
            nowNs += SpareChunks.LIFE_NS;
            assertEquals(0, store(1));
        }
        for (int i = 0; i < 100; i++) {
            server.next += 20;
            assertEquals(0, store(1));
        }
        for (int old = 1; old < 100; old++) {
            spares.onFirstChunk(new InodeId(old), () -> new byte[1], nowNs);
        }
        assertEquals(List.of(), server.batches);
    }

    @Test
    void oldChunksAreGivenBackUntilTheServerAnswers() {
        int _ = store(50);
        spares.sweep(SpareChunks.LIFE_NS - 1);
        assertFalse(server.unusedChunks.isEmpty());
        server.down = true;
        spares.sweep(SpareChunks.LIFE_NS);
        assertNull(spares.take(new InodeId(server.next), true));
        server.down = false;
        spares.sweep(SpareChunks.LIFE_NS);
        assertEquals(Set.of(), server.unusedChunks);
    }

    @Test
    void noChunkFromBeforeASnapshotIsUsed() {
        int _ = store(50);
        yields.incrementAndGet();
        assertEquals(0, store(1));
        assertEquals(Set.of(), server.unusedChunks);
    }

    @Test
    void aForgottenChunkIsNotUsedAndNotLeft() {
        int _ = store(50);
        spares.forget(new InodeId(server.next));
        assertNull(spares.take(new InodeId(server.next), true));
        spares.giveBackAll();
        assertEquals(Set.of(), server.unusedChunks);
    }

    /** The server may have made the chunk for a call whose answer was lost. */
    @Test
    void aRefusedChunkIsGivenBackToo() {
        server.down = true;
        int _ = store(SpareChunks.RUN_MIN);
        server.down = false;
        assertEquals(0, store(1));
        assertEquals(Set.of(), server.unusedChunks);
    }

    @Test
    void aReaderWaitsUntilAChunkOnItsWayIsGivenBack() {
        var answers = new CompletableFuture<Boolean>();
        server.answers = answers;
        int _ = store(SpareChunks.RUN_MIN);
        var read = Objects.requireNonNull(spares.take(new InodeId(server.next), false));
        assertFalse(read.isDone());
        answers.complete(true);
        assertEquals(Optional.empty(), read.join());
        assertEquals(Set.of(), server.unusedChunks);
    }
}
