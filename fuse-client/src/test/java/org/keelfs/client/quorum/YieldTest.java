package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.client.quorum.ChunkIo.ChunkLookup;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.client.quorum.ChunkIo.Use;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ReadRound;

/** The chunks of a mount while a snapshot is made, and afterwards. */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class YieldTest {
    private static final InodeId FILE = new InodeId(7);
    private static final ChunkLookup CHANGE = ChunkLookup.of(FILE, 0, Use.CHANGE);
    private static final SectorRun RUN = new SectorRun(0, 1);
    private static final QuorumConfig CONFIG = new QuorumConfig(16, 400, 200, 10_000);

    private final MemoryCluster cluster = new MemoryCluster(5);
    private final ChunkIo mount = cluster.mount(CONFIG);

    @AfterEach
    void close() {
        mount.close();
        cluster.close();
    }

    private static ChunkLookup create(int key) {
        return ChunkLookup.create(FILE, 0, new byte[] {(byte) key});
    }

    private static OpenChunk open(ChunkIo io, ChunkLookup want) {
        return Objects.requireNonNull(io.openEach(List.of(want)).getFirst().join().chunk());
    }

    private static Timestamp write(ChunkIo io, OpenChunk chunk) {
        Timestamp timestamp = io.nextTimestamp(chunk);
        io.write(chunk, RUN, timestamp, null, _ -> {}).join();
        return timestamp;
    }

    private Timestamp read(OpenChunk chunk) {
        ReadValues read = mount.read(chunk, RUN, List.of()).join();
        try {
            return read.values().getFirst().timestamp();
        } finally {
            read.release();
        }
    }

    private void assertTakesNoWrite(OpenChunk chunk) {
        var refusal = assertThrows(CompletionException.class, () -> write(mount, chunk));
        assertEquals(StaleChunkException.class, Futures.cause(refusal).getClass());
    }

    @Test
    void aWriterGoesOnInAFreshEpoch() {
        OpenChunk chunk = open(mount, create(1));
        Timestamp before = write(mount, chunk);

        mount.yieldEpochs();

        assertTakesNoWrite(chunk);
        assertNull(mount.known(FILE, 0, Use.CHANGE));
        OpenChunk fresh = open(mount, CHANGE);
        assertEquals(before, read(fresh));
        assertTrue(write(mount, fresh).epoch() > chunk.epoch());
    }

    @Test
    void aLayoutOnItsWayTakesNoWrite() {
        cluster.leaseGranted = new CompletableFuture<>();
        CompletableFuture<LookupResult> late = mount.openEach(List.of(create(1))).getFirst();

        mount.yieldEpochs();
        cluster.leaseGranted.complete(true);

        OpenChunk chunk = Objects.requireNonNull(late.join().chunk());
        assertTakesNoWrite(chunk);
        assertTrue(write(mount, open(mount, CHANGE)).epoch() > chunk.epoch());
    }

    @Test
    void aWriteInFlightEndsAsUsual() {
        OpenChunk chunk = open(mount, create(1));
        cluster.nodes.forEach(node -> node.mood = MemoryNode.Mood.SILENT);
        var written = mount.write(chunk, RUN, mount.nextTimestamp(chunk), null, _ -> {});

        mount.yieldEpochs();
        cluster.nodes.forEach(node -> node.mood = MemoryNode.Mood.WELL);

        assertEquals(0, written.join());
    }

    private OpenChunk readInSnapshot() {
        try (ChunkIo writer = cluster.mount(CONFIG)) {
            var _ = write(writer, open(writer, create(1)));
        }
        cluster.inSnapshot = true;
        return open(mount, ChunkLookup.of(FILE, 0, Use.READ));
    }

    @Test
    void aReaderKeepsItsLayout() {
        OpenChunk chunk = readInSnapshot();

        mount.yieldEpochs();

        assertEquals(new LookupResult(chunk), mount.known(FILE, 0, Use.READ));
    }

    /**
     * The snapshot may go. Only a request to freeze keeps the next writer out of a packer's epoch.
     */
    @Test
    void aSnapshotDoesNotSpareTheRequestToFreeze() {
        var _ = readInSnapshot();
        assertNull(mount.known(FILE, 0, Use.FREEZE));

        OpenChunk frozen = open(mount, ChunkLookup.of(FILE, 0, Use.FREEZE));

        assertEquals(new LookupResult(frozen), mount.known(FILE, 0, Use.FREEZE));
    }

    @Test
    void aReadGoesOnInTheCopyOfItsChunk() {
        OpenChunk origin = open(mount, create(1));
        var _ = write(mount, origin);

        assertTrue(mount.tryClose(origin));
        cluster.copy(origin.position());
        OpenChunk copy = open(mount, CHANGE);

        assertNotEquals(origin.id(), copy.id());
        assertEquals(write(mount, copy), read(origin));
    }

    /** The caller would decrypt its bytes with the key of the first chunk. */
    @Test
    void aReadDoesNotGoOnInAChunkWithAnotherKey() {
        OpenChunk dropped = open(mount, create(1));
        assertTrue(mount.tryClose(dropped));
        cluster.drop(FILE, 0);
        var _ = write(mount, open(mount, create(2)));

        var failure = assertThrows(CompletionException.class, () -> read(dropped));

        assertEquals(Errno.EIO, ((FsException) Futures.cause(failure)).errno());
    }

    @Test
    void aReadersLateAnswerDoesNotHideTheCopy() {
        OpenChunk origin = open(mount, create(1));
        cluster.copy(origin.position());
        mount.yieldEpochs();
        OpenChunk copy = open(mount, CHANGE);
        var state = new ChunkState(origin.position(), null, ReadRound.ReadLease.NONE);
        var reader = new CompletableFuture<LookupResult>();
        var writer = new CompletableFuture<LookupResult>();
        assertNull(state.join(false, Use.READ, reader));
        assertNull(state.join(false, Use.CHANGE, writer));

        state.opened(writer, copy);
        state.opened(reader, origin);

        assertEquals(origin, reader.join().chunk());
        assertEquals(copy, state.open());
    }
}
