package org.keelfs.client.lock;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.MessageLite;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.api.Job;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.QuietListener;
import org.keelfs.client.meta.TestSession;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.LockResult.Status;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;

/** Programs that are interrupted while the mount asks the server for a lock. */
@Timeout(60)
class InterruptedLockTest {
    private static final long TIMEOUT_MS = 10_000;
    private static final InodeId FILE = new InodeId(7);

    private final EvictingLockServer server = new EvictingLockServer(600_000);

    private final AtomicBoolean interruptsNextCall = new AtomicBoolean();

    @AutoClose
    private final TestSession mount = new TestSession(this::call, new QuietListener(), TIMEOUT_MS);

    private final MetadataSession session = mount.session;
    private final FileLocks locks =
            new FileLocks(session, mount.threads, 1, TIMEOUT_MS, MountRecord.NONE);

    private CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        CompletableFuture<RpcReply> reply = server.call(method, body, payload, timeoutMs);
        if (!method.equals(Rpcs.LOCK) || !interruptsNextCall.getAndSet(false)) {
            return reply;
        }
        Thread.currentThread().interrupt();
        return reply.thenApplyAsync(
                same -> same, CompletableFuture.delayedExecutor(50, TimeUnit.MILLISECONDS));
    }

    private static RequestedLock posix(long owner, long start, boolean waits) {
        return new RequestedLock(
                FILE, 3, LockKind.POSIX, owner, true, start, start + 9, 0, waits, Job.NONE);
    }

    private static RequestedLock shared(long owner) {
        return new RequestedLock(FILE, 3, LockKind.POSIX, owner, false, 0, 9, 0, false, Job.NONE);
    }

    private static RequestedLock flock(boolean exclusive) {
        return new RequestedLock(
                FILE,
                3,
                LockKind.FLOCK,
                0,
                exclusive,
                0,
                RangeLock.END_MAX,
                0,
                exclusive,
                Job.NONE);
    }

    /** A lock of the other session. */
    private static RangeLock theirs(LockKind kind, boolean exclusive) {
        var owner = new LockOwner(EvictingLockServer.otherSession(), kind, 1);
        return new RangeLock(
                owner, exclusive, 0, kind == LockKind.FLOCK ? RangeLock.END_MAX : 9, 0);
    }

    private Status otherLocks(LockKind kind, boolean exclusive) {
        return server.other(FILE, new LockOp.Lock(theirs(kind, exclusive), false, 0));
    }

    /** The other session has used the file, so the server keeps its locks for a while. */
    private void openShared() {
        session.open();
        server.other(FILE, new LockOp.Test(theirs(LockKind.POSIX, true)));
    }

    /**
     * A program waits for a lock. When it asks again, it first tells the server what another
     * program has released. A signal ends the call in this moment.
     */
    @Test
    void aWaitEndsAtTheServerToo() {
        openShared();
        locks.lock(posix(34, 100, false));
        assertEquals(Status.DONE, otherLocks(LockKind.POSIX, true));
        Future<?> program = mount.threads.submit(() -> locks.lock(posix(33, 0, true)));
        await().until(() -> server.waitCount() == 1);

        server.loseNextAnswer();
        assertFalse(locks.tryClose(FILE, 34));
        locks.events()
                .onNotice(
                        LockNoticeRequest.newBuilder()
                                .setSession(session.id())
                                .setInode(FILE.value())
                                .build());
        await().until(server::isAnswerLost);
        program.cancel(true);

        await().atMost(5, TimeUnit.SECONDS).until(() -> server.waitCount() == 0);
    }

    /** The kernel sends only one interrupt, so the program could not even be killed afterwards. */
    @Test
    void aSignalJustBeforeTheReplyEndsTheWait() {
        openShared();
        assertEquals(Status.DONE, otherLocks(LockKind.FLOCK, true));
        interruptsNextCall.set(true);
        Future<FsException> program =
                mount.threads.submit(
                        () -> assertThrows(FsException.class, () -> locks.lock(flock(true))));
        await().atMost(5, TimeUnit.SECONDS).until(program::isDone);
        assertEquals(Errno.EINTR, program.resultNow().errno());
    }

    /** The server has released the shared lock, as flock(2) does, but its answer is lost. */
    @Test
    void aConversionWithoutAnAnswerLeavesNoLock() {
        openShared();
        locks.lock(flock(false));
        assertEquals(Status.DONE, otherLocks(LockKind.FLOCK, false));
        server.loseNextAnswer();
        Future<?> program = mount.threads.submit(() -> locks.lock(flock(true)));
        await().until(server::isAnswerLost);
        server.loseNextAnswer();
        program.cancel(true);
        await().until(server::isAnswerLost);

        assertEquals(Status.DONE, otherLocks(LockKind.FLOCK, true));
        assertFalse(locks.tryLock(flock(false)), "a shared lock beside an exclusive one");
    }

    @Test
    void aFileThatIsNotLockedAnyMoreTakesNoMemory() {
        openShared();
        locks.lock(flock(false));
        locks.release(FILE, 3);
        await().atMost(5, TimeUnit.SECONDS).until(() -> locks.events().find(FILE) == null);
    }

    /** A program that asks for an exclusive lock, which the server has granted unheard. */
    private Future<?> unansweredProgram() {
        server.loseNextAnswer();
        Future<?> program = mount.threads.submit(() -> locks.lock(posix(33, 0, false)));
        await().until(server::isAnswerLost);
        return program;
    }

    /** The answer delegates the locks of the file, but the recall comes first. */
    @Test
    void aRecallEndsADelegationThatTheMountDoesNotKnowYet() throws Exception {
        session.open();
        Future<?> program = unansweredProgram();
        var recall =
                LockNoticeRequest.newBuilder()
                        .setSession(session.id())
                        .setInode(FILE.value())
                        .setHandOver(true)
                        .build();
        Future<?> recalled = mount.threads.submit(() -> locks.events().onNotice(recall));
        LockedInode file = locks.events().find(FILE);
        await().until(file.requestLock::hasQueuedThreads);
        program.cancel(true);
        recalled.get(TIMEOUT_MS, TimeUnit.MILLISECONDS);

        assertEquals(Status.DONE, otherLocks(LockKind.POSIX, true));
        server.other(FILE, new LockOp.HandOver(List.of(theirs(LockKind.POSIX, true))));
        assertRefused(posix(33, 0, false));
    }

    private void assertRefused(RequestedLock want) {
        var refused = assertThrows(FsException.class, () -> locks.lock(want));
        assertEquals(Errno.EAGAIN, refused.errno());
    }

    /** The answer to the conversion delegates the locks of the file. */
    @Test
    void anAbandonedConversionLeavesTheLockOfBefore() {
        openShared();
        locks.lock(shared(33));
        long quietNs = LockTableConfig.forHeap(160 << 20).quietNs();
        await().pollDelay(Duration.ofNanos(quietNs)).until(() -> true);
        unansweredProgram().cancel(true);
        locks.lock(shared(34));
        assertRefused(posix(33, 0, false));
        assertRefused(posix(34, 0, false));
    }

    private static RequestedLock bytes(InodeId file, long start, long end) {
        return new RequestedLock(file, 3, LockKind.POSIX, 1, true, start, end, 0, false, Job.NONE);
    }

    @Test
    void unlocksThatSplitRangesEndAtTheLimitsToo() {
        session.open();
        for (int i = 0; i < FileLocks.ALL_RANGES_MAX / LockTableConfig.RANGES_MAX; i++) {
            var file = new InodeId(100 + i);
            locks.lock(bytes(file, 0, RangeLock.END_MAX));
            for (long at = 1; at < LockTableConfig.RANGES_MAX; at++) {
                assertTrue(locks.tryUnlock(bytes(file, 2 * at, 2 * at)));
            }
            assertNoRoom(() -> locks.tryUnlock(bytes(file, 1 << 20, 1 << 20)));
        }
        assertNoRoom(() -> locks.tryLock(bytes(FILE, 0, 0)));
        assertNoRoom(() -> locks.tryLock(bytes(new InodeId(100), 2, 2)));
        assertTrue(locks.tryLock(bytes(new InodeId(100), 0, 0)), "a held lock needs no room");
        assertTrue(locks.tryUnlock(bytes(new InodeId(100), 0, 9)));
        assertTrue(locks.tryLock(bytes(new InodeId(100), 0, 0)));
        locks.events().onSessionLost();
        assertEquals(0, locks.events().rangeCount());
    }

    private static void assertNoRoom(Executable call) {
        assertEquals(Errno.ENOLCK, assertThrows(FsException.class, call).errno());
    }
}
