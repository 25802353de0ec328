package org.keelfs.metadata.log;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.audit.AuditContext;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.metadata.transaction.SubmitTransaction;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.namespace.UnlinkCommand;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.MetadataProto.CommandResult;

/** What both logs promise. */
public abstract class MetadataLogContract {
    private static final SessionId SESSION = new SessionId(7);

    @TempDir protected Path scratch;

    protected final List<Throwable> fatal = new CopyOnWriteArrayList<>();
    private MetadataLog log;

    @BeforeEach
    void open() {
        log = open(scratch.resolve("db"));
    }

    /** Frees what {@link #open} has started. */
    protected void release() {}

    @AfterEach
    void close() {
        log.close();
        release();
        assertEquals(List.of(), fatal);
    }

    /** Opens the log again if the directory has one. The one before is closed. */
    protected abstract MetadataLog open(Path directory);

    private record SetUp() implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            tables.putVolume(new VolumeRow(1, "v", 1 << 20, 3, new byte[0], InodeId.ROOT));
            tables.putSession(SessionRow.open(SESSION, 1, InodePool.EMPTY));
            return RootDirectory.create(tables, 1, 0, 0, 0755, 1).isDirectory();
        }
    }

    private static <T> T done(CompletableFuture<T> future) {
        try {
            return future.get(30, TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof FsException refused) {
                throw refused;
            }
            throw new AssertionError(e);
        } catch (InterruptedException | java.util.concurrent.TimeoutException e) {
            throw new AssertionError(e);
        }
    }

    private static IssuedCommand create(String name) {
        return new IssuedCommand(
                Caller.ROOT,
                5,
                CreateCommand.of(InodeId.ROOT, Name.of(name), FileType.REGULAR.modeBits() | 0644));
    }

    private static SubmitTransaction submit(
            long first, long acknowledged, IssuedCommand... commands) {
        return new SubmitTransaction(
                SESSION, first, List.of(commands), acknowledged, new AuditContext("test", 0));
    }

    private boolean exists(MetadataLog in, String name) {
        return in.read(tables -> tables.entry(InodeId.ROOT, Name.of(name))) != null;
    }

    @Test
    void aCommandSentAgainIsAnsweredAndNotAppliedAgainAlsoAfterARestart() {
        done(log.submit(new SetUp()));
        List<CommandResult> first =
                done(log.submit(submit(1, 0, create("a"), create("a")))).result();
        assertEquals(0, first.get(0).getErrno());
        assertEquals(Errno.EEXIST.number(), first.get(1).getErrno());
        assertEquals(first, done(log.submit(submit(1, 0, create("a"), create("a")))).result());
        log.close();
        log = open(scratch.resolve("db"));
        assertEquals(first, done(log.submit(submit(1, 0, create("a"), create("a")))).result());
        assertEquals(1, log.read(t -> t.entriesAfter(InodeId.ROOT, 0, 10)).size());
    }

    @Test
    void anAcknowledgedAnswerIsForgottenAndItsCommandIsNotAppliedAgain() {
        done(log.submit(new SetUp()));
        done(log.submit(submit(1, 0, create("a"))));
        done(log.submit(submit(2, 1, create("b"))));
        assertNull(log.read(t -> t.reply(SESSION, 1)));
        assertNotNull(log.read(t -> t.reply(SESSION, 2)));
        assertEquals(
                CommandResult.getDefaultInstance(),
                done(log.submit(submit(1, 1, create("c")))).result().getFirst());
        assertEquals(false, exists(log, "c"));
    }

    @Test
    void batchesOfOneSessionMayOvertakeEachOther() {
        done(log.submit(new SetUp()));
        assertEquals(0, done(log.submit(submit(5, 0, create("e")))).result().getFirst().getErrno());
        assertEquals(0, done(log.submit(submit(2, 0, create("b")))).result().getFirst().getErrno());
        assertTrue(exists(log, "b") && exists(log, "e"));
    }

    @Test
    void aSessionThatIsNotOpenIsRefusedAndNothingIsWritten() {
        done(log.submit(new SetUp()));
        long before = log.appliedPosition();
        var refused =
                assertThrows(
                        FsException.class,
                        () ->
                                done(
                                        log.submit(
                                                new SubmitTransaction(
                                                        new SessionId(8),
                                                        1,
                                                        List.of(create("x")),
                                                        0,
                                                        new AuditContext("test", 0)))));
        assertEquals(Errno.ESTALE, refused.errno());
        assertEquals(before, log.appliedPosition());
    }

    @Test
    void laterCommandsOfABatchSeeWhatEarlierOnesDid() {
        done(log.submit(new SetUp()));
        var unlink =
                new IssuedCommand(
                        Caller.ROOT, 6, new UnlinkCommand(InodeId.ROOT, Name.of("a"), false));
        var results =
                done(log.submit(submit(1, 0, create("a"), unlink, create("a"), unlink))).result();
        results.forEach(r -> assertEquals(0, r.getErrno()));
        assertEquals(List.of(), log.read(t -> t.entriesAfter(InodeId.ROOT, 0, 10)));
        assertEquals(3, log.read(t -> t.inode(InodeId.ROOT)).nextPosition() - 2);
    }

    private record Broken() implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            tables.putVolume(new VolumeRow(9, "x", 1, 1, new byte[0], InodeId.ROOT));
            throw new org.keelfs.base.InvariantViolation("broken on purpose");
        }
    }

    @Test
    void aCommandThatBreaksALawLeavesNothingAndTheLogGoesOn() {
        assertTrue(log.submit(new Broken()).isCompletedExceptionally());
        assertEquals(List.of(), fatal);
        assertNull(log.read(t -> t.volume(9)));
        assertTrue(done(log.submitSynced(new SetUp())));
    }

    @Test
    void syncReachesThePositionAndIsSharedByAllWhoWait() {
        done(log.submit(new SetUp()));
        List<CompletableFuture<Long>> syncs = new ArrayList<>();
        long last = 0;
        for (int i = 0; i < 50; i++) {
            last = done(log.submit(submit(1 + i, 0, create("f" + i)))).position();
            syncs.add(log.sync(last));
        }
        for (CompletableFuture<Long> sync : syncs) {
            done(sync);
        }
        assertTrue(done(log.sync(0)) >= last);
        assertEquals(done(log.sync(0)), done(log.sync(last)));
    }

    @Test
    void aRecordEndsWhenItsRowsAreLong() {
        done(log.submit(new SetUp()));
        var set = new SetXattrCommand(InodeId.ROOT, Name.of("user.a"), new byte[60_000], 0, false);
        var batch =
                new SubmitTransaction(
                        SESSION,
                        1,
                        Collections.nCopies(200, new IssuedCommand(Caller.ROOT, 1, set)),
                        0,
                        new AuditContext("test", 0));
        int first = done(log.submit(batch)).result().size();
        assertTrue(first < 100, first + " commands in one record");
        assertEquals(200, done(batch.submitTo(log)).result().size());
    }

    @Test
    void aReadSeesACommandAtOnceAndACheckpointHasTheSyncedOnes() throws IOException {
        done(log.submit(new SetUp()));
        done(log.submit(submit(1, 0, create("a"))));
        assertTrue(exists(log, "a"));
        assertEquals(log.appliedPosition(), done(log.syncRead()));
        assertNotNull(log.readCommitted(tables -> tables.entry(InodeId.ROOT, Name.of("a"))));
        log.checkpoint(scratch.resolve("copy"));
        try (var copy = RocksStore.open(scratch.resolve("copy"), StoreBudget.SMALL)) {
            assertEquals(done(log.sync(0)), copy.position());
            assertNotNull(copy.read(tables -> tables.entry(InodeId.ROOT, Name.of("a"))));
        }
    }

    @Test
    void aRecordForWhichNoCallerWaitsIsSyncedAllTheSame() {
        long position = done(log.submit(new SetUp())).position();
        await().until(() -> done(log.sync(0)) == position);
    }

    @Test
    void aPositionThatWasLostDoesNotWaitForEver() {
        done(log.sync(log.appliedPosition() + 1_000));
    }
}
