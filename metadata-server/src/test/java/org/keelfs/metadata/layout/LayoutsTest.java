package org.keelfs.metadata.layout;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.audit.AuditContext;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.Neighbours;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lease.table.LeaseTableConfig;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.Submitted;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeRows;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.transaction.ChunkTransaction;
import org.keelfs.metadata.transaction.ReserveEpochsTransaction;
import org.keelfs.metadata.transaction.SubmitTransaction;
import org.keelfs.model.Caller;
import org.keelfs.model.ChunkId;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.capability.CapabilityKeys;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;

/** What two sessions are told that ask for the same chunk at the same moment. */
class LayoutsTest {
    private static final SessionId A = new SessionId(7);
    private static final SessionId B = new SessionId(8);
    private static final ChunkId CHUNK = new ChunkId(1000);
    private static final long SECOND = 1_000_000_000L;

    @TempDir Path scratch;

    private final List<Throwable> fatal = new ArrayList<>();
    private LocalLog local;
    private LateLog log;
    private LeaseDriver leases;
    private NodeTable nodes;
    private Layouts layouts;
    private InodeId file;

    /** Commands are applied at once, and whoever gave them hears of it when the test says so. */
    private static final class LateLog implements MetadataLog {
        private final MetadataLog log;
        private final Queue<Runnable> late = new ArrayDeque<>();
        private boolean isLate;

        /** The disk has records up to here. */
        private long syncedMax = Long.MAX_VALUE;

        private final CompletableFuture<Long> later = new CompletableFuture<>();

        LateLog(MetadataLog log) {
            this.log = log;
        }

        @Override
        public void checkpoint(Path directory) {
            throw new UnsupportedOperationException();
        }

        @Override
        public long appliedPosition() {
            return log.appliedPosition();
        }

        void tellNext() {
            late.remove().run();
        }

        @Override
        public <T> CompletableFuture<Submitted<T>> submit(Transaction<T> command) {
            var applied = log.submit(command);
            if (!isLate) {
                return applied;
            }
            var told = new CompletableFuture<Submitted<T>>();
            Submitted<T> result = applied.join();
            late.add(() -> told.complete(result));
            return told;
        }

        @Override
        public CompletableFuture<Long> sync(long position) {
            return position > syncedMax
                    ? later
                    : CompletableFuture.completedFuture(log.sync(position).join());
        }

        @Override
        public CompletableFuture<Long> syncRead() {
            return log.syncRead();
        }

        @Override
        public <T extends @Nullable Object> T read(Function<Tables, T> reader) {
            return log.read(reader);
        }

        @Override
        public void close() {
            log.close();
        }
    }

    /** A volume with two sessions. */
    private record SetUp() implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            tables.putVolume(new VolumeRow(1, "v", 1 << 20, 1, new byte[0], InodeId.ROOT));
            for (SessionId session : List.of(A, B)) {
                tables.putSession(SessionRow.open(session, 1, InodePool.EMPTY));
            }
            return RootDirectory.create(tables, 1, 0, 0, 0755, 1).isDirectory();
        }
    }

    /** A chunk that somebody wrote long ago. */
    private record AddChunk(InodeId inode, long index, ChunkId chunk)
            implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            var set = new ReplicaSet(List.of(new NodeId(1)));
            tables.putChunk(ChunkRow.created(chunk, inode, index, 1, new byte[] {1}, set, 99));
            tables.putChunkAt(inode, index, chunk);
            return true;
        }
    }

    private record AddPosition(InodeId inode, long index, ChunkId chunk)
            implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            tables.putChunkAt(inode, index, chunk);
            return true;
        }
    }

    private static InodeId makeFile(MetadataLog log) {
        var create =
                CreateCommand.of(InodeId.ROOT, Name.of("file"), FileType.REGULAR.modeBits() | 0644);
        var _ =
                log.submit(
                                new SubmitTransaction(
                                        A,
                                        1,
                                        List.of(new IssuedCommand(Caller.ROOT, 5, create)),
                                        0,
                                        new AuditContext("test", 0)))
                        .join();
        var entry = log.read(tables -> tables.entry(InodeId.ROOT, Name.of("file")));
        return entry.inode();
    }

    private static final LeaseDriver.Port NO_PORT =
            new LeaseDriver.Port() {
                @Override
                public void recall(SessionId holder, List<LeaseDriver.Recalled> recalls) {}

                @Override
                public void evict(SessionId session, String why, Runnable done) {}

                @Override
                public void suspend(
                        SessionId session,
                        String why,
                        Consumer<LeaseDriver.RecordedSuspension> done) {
                    throw new AssertionError(session + " cannot resume");
                }
            };

    @BeforeEach
    void open() {
        local =
                LocalLog.open(
                        scratch, StoreBudget.SMALL, Thread.ofPlatform().factory(), fatal::add);
        log = new LateLog(local);
        assertTrue(local.submit(new SetUp()).join().result());
        file = makeFile(local);
        assertTrue(local.submit(new AddChunk(file, 0, CHUNK)).join().result());
        Clock clock = Clock.SYSTEM;
        var epochs = ReserveEpochsTransaction.epochsOf(log);
        var times =
                new LeaseTableConfig(
                        30 * SECOND,
                        5 * SECOND,
                        30 * SECOND,
                        600 * SECOND,
                        5 * SECOND,
                        100,
                        1000,
                        1L << 60);
        var table = new LeaseTable(times, 1, epochs::last);
        leases = new LeaseDriver(table, clock, NO_PORT, new Neighbours(log), Runnable::run);
        leases.open(A);
        leases.open(B);
        var issuer =
                new CapabilityIssuer(
                        new CapabilityKeys(new byte[CapabilityKeys.KEY_BYTES]), clock, 60_000);
        nodes = new NodeTable(List.of(), SECOND, clock.nanoTime());
        layouts =
                new Layouts(
                        new ServiceContext(log, Runnable::run, clock),
                        epochs,
                        nodes,
                        new NodeLinks(
                                _ -> {
                                    throw new AssertionError("root seals itself");
                                },
                                _ -> {
                                    throw new AssertionError("root seals itself");
                                },
                                nodes,
                                ByteString.EMPTY),
                        table,
                        leases,
                        issuer);
        log.isLate = true;
    }

    @AfterEach
    void close() {
        local.close();
        assertEquals(List.of(), fatal);
    }

    private List<LayoutReply> ask(SessionId session) {
        assertNotNull(leases.tryGrant(session, file, LeaseMode.READ));
        return ask(session, LayoutWant.newBuilder().setInode(file.value()));
    }

    private List<LayoutReply> ask(SessionId session, LayoutWant.Builder... wants) {
        var request = LayoutRequest.newBuilder();
        for (LayoutWant.Builder want : wants) {
            request.addWants(want);
        }
        var replies = new ArrayList<LayoutReply>();
        var _ =
                layouts.layout(
                                new Layouts.Asker(
                                        session,
                                        1,
                                        ByteString.copyFrom(new byte[32]),
                                        SessionPrivileges.ROOT),
                                request.build())
                        .thenAccept(replies::add);
        return replies;
    }

    private Layout found(SessionId session, long from, int most) {
        var want = LayoutWant.newBuilder().setInode(file.value()).setChunkIndex(from);
        return ask(session, want.setFind(most)).getFirst().getLayouts(0);
    }

    @Test
    void whoHoldsALeaseIsToldWhichChunksThereAre() {
        long far = (1L << 43) - 1;
        assertTrue(local.submit(new AddChunk(file, 1L << 31, new ChunkId(1001))).join().result());
        assertTrue(local.submit(new AddChunk(file, far, new ChunkId(1002))).join().result());
        assertEquals(Errno.ENOLCK.number(), found(A, 0, 10).getErrno());
        assertNotNull(leases.tryGrant(A, file, LeaseMode.READ));
        assertEquals(List.of(0L, 1L << 31, far), found(A, 0, 10).getFoundList());
        assertEquals(List.of(1L << 31, far), found(A, 1, 10).getFoundList());
        assertEquals(List.of(1L << 31), found(A, 1, 1).getFoundList());
        assertEquals(List.of(far), found(A, far, 10).getFoundList());
        assertEquals(List.of(), found(A, far + 1, 10).getFoundList());
        assertTrue(log.late.isEmpty(), "nothing is recorded for it");
    }

    @Test
    void noRequestFindsMoreThanTheBoundOrInFrontOfTheFile() {
        assertNotNull(leases.tryGrant(A, file, LeaseMode.READ));
        assertEquals(0, found(A, 0, MessageLimits.FOUND_CHUNKS_MAX).getErrno());
        assertEquals(
                Errno.EINVAL.number(), found(A, 0, MessageLimits.FOUND_CHUNKS_MAX + 1).getErrno());
        assertEquals(Errno.EINVAL.number(), found(A, 0, -1).getErrno());
        assertEquals(Errno.EINVAL.number(), found(A, -1, 1).getErrno());
        var want =
                LayoutWant.newBuilder()
                        .setInode(file.value())
                        .setFind(MessageLimits.FOUND_CHUNKS_MAX);
        for (Layout refused : ask(A, want, want).getFirst().getLayoutsList()) {
            assertEquals(Errno.EINVAL.number(), refused.getErrno());
        }
    }

    @Test
    void aChunkThatNoFileReachesIsAbsentAndNotMade() {
        assertNotNull(leases.tryGrant(A, file, LeaseMode.WRITE));
        for (long index : new long[] {1L << 43, Long.MAX_VALUE, -1}) {
            var want = LayoutWant.newBuilder().setInode(file.value()).setChunkIndex(index);
            assertTrue(ask(A, want).getFirst().getLayouts(0).getAbsent());
            want.setWrite(true).setWrappedKey(ByteString.copyFromUtf8("key"));
            Layout refused = ask(A, want).getFirst().getLayouts(0);
            assertEquals(Errno.EINVAL.number(), refused.getErrno());
        }
    }

    @Test
    void aChunkWhoseRemovalIsUnderWayIsNeitherFoundNorGivenAnEpoch() {
        for (int i = 1; i < 300; i++) {
            var add = new AddChunk(file, i, new ChunkId(1000 + i));
            assertTrue(local.submit(add).join().result());
        }
        var empty = SetAttributesCommand.truncate(file, 0);
        var grow = new WriteBackCommand(file, 1 << 20, 0, 0, 0, false, 0);
        var commands =
                List.of(
                        new IssuedCommand(Caller.ROOT, 6, grow),
                        new IssuedCommand(Caller.ROOT, 7, empty));
        for (var result :
                local.submit(new SubmitTransaction(A, 2, commands, 0, new AuditContext("test", 0)))
                        .join()
                        .result()) {
            assertEquals(0, result.getErrno());
        }
        assertNotNull(log.read(tables -> tables.chunk(CHUNK)));
        assertNotNull(leases.tryGrant(A, file, LeaseMode.WRITE));
        assertEquals(List.of(), found(A, 0, 100).getFoundList());
        // As a request decides that was on its way when the file was emptied.
        var late = new ChunkChange.Draw(CHUNK, file, 0, 1, 50, A.value());
        var drawn = local.submit(new ChunkTransaction(late)).join().result();
        assertTrue(drawn.getFirst().isEmpty());
        assertTrue(local.submit(new AddChunk(file, 250, new ChunkId(2000))).join().result());
        assertTrue(found(A, 0, 100).getFoundList().contains(250L));
        assertEquals(List.of(250L), found(A, 0, 400).getFoundList());
    }

    /** The chunk is in two files. A reader of the second one would end the epoch of the change. */
    @Test
    void whileItsNodesChangeAChunkWaitsAtAllItsPositions() {
        log.isLate = false;
        ChunkRow row = log.read(tables -> tables.chunk(CHUNK));
        assertTrue(local.submit(new AddPosition(file, 1, CHUNK)).join().result());
        assertTrue(layouts.beginChange(row));
        assertNotNull(leases.tryGrant(A, file, LeaseMode.READ));
        var want = LayoutWant.newBuilder().setInode(file.value()).setChunkIndex(1);
        List<LayoutReply> replies = ask(A, want);
        assertEquals(List.of(), replies);
        assertEquals(1, epoch());
        layouts.endChange(row);
        assertEquals(CHUNK.value(), replies.getFirst().getLayouts(0).getChunk());
    }

    /** All generations that snapshots keep of a chunk name one position. */
    @Test
    void oldGenerationsOfAChunkAreHealedTogetherAndHoldNoProgramUp() {
        log.isLate = false;
        ChunkRow live = log.read(tables -> tables.chunk(CHUNK));
        for (long id = 101; id <= 102; id++) {
            ChunkRow old =
                    ChunkRow.created(
                            new ChunkId(id),
                            live.inode(),
                            live.index(),
                            1,
                            live.wrappedKey(),
                            live.replicas(),
                            0);
            assertTrue(layouts.beginChange(old));
            assertFalse(layouts.beginChange(old));
        }
        assertEquals(CHUNK.value(), ask(A).getFirst().getLayouts(0).getChunk());
    }

    private long epoch() {
        return log.read(tables -> tables.chunk(CHUNK)).epoch();
    }

    @Test
    void anEpochThatIsBeingRecordedIsNotTakenForOneThatNobodySeals() {
        List<LayoutReply> first = ask(A);
        List<LayoutReply> second = ask(B);
        assertTrue(first.isEmpty() && second.isEmpty());
        log.tellNext();
        Layout told = first.getFirst().getLayouts(0);
        assertEquals(epoch(), told.getEpoch());
        assertFalse(told.getOpen());
        assertEquals(
                Errno.EAGAIN.number(),
                second.getFirst().getLayouts(0).getErrno(),
                "B waits for A's seal");
        assertTrue(log.late.isEmpty(), "no further epoch");
    }

    /** Its connection broke while the disk was slow. After a power cut another file gets the id. */
    @Test
    void aMountThatAsksAgainForANewChunkWaitsForTheDiskToo() {
        log.isLate = false;
        nodes.onRegistered(NodeRows.of(1, "n"), 1L << 40, 1L << 40, Clock.SYSTEM.nanoTime());
        assertNotNull(leases.tryGrant(A, file, LeaseMode.WRITE));
        log.syncedMax = log.syncRead().join();
        var want =
                LayoutWant.newBuilder()
                        .setInode(file.value())
                        .setChunkIndex(1)
                        .setWrite(true)
                        .setWrappedKey(ByteString.copyFromUtf8("key"));
        List<LayoutReply> first = ask(A, want);
        assertEquals(List.of(), first);
        List<LayoutReply> again = ask(A, want);
        assertEquals(List.of(), again, "the chunk is not on disk yet");
        log.syncedMax = Long.MAX_VALUE;
        assertTrue(log.later.complete(log.syncRead().join()));
        assertEquals(1, first.getFirst().getLayouts(0).getReplicasCount());
        assertEquals(
                first.getFirst().getLayouts(0).getChunk(),
                again.getFirst().getLayouts(0).getChunk());
    }
}
