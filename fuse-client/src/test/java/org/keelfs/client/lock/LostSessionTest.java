package org.keelfs.client.lock;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Job;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.QuietListener;
import org.keelfs.client.meta.TestSession;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.LockResult.Status;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;

/** Locks of a mount whose session is evicted while programs use them (docs/decisions/0010). */
@Timeout(60)
class LostSessionTest {
    private static final long TIMEOUT_MS = 10_000;

    /** Never in time: the mount asks the server about everything. */
    private static final int NO_TERM_MS = 1_000;

    private static final InodeId FILE = new InodeId(7);
    private static final InodeId OTHER_FILE = new InodeId(8);
    private static final LockOwner OTHER =
            new LockOwner(EvictingLockServer.otherSession(), LockKind.POSIX, 1);

    private final EvictingLockServer server = new EvictingLockServer(NO_TERM_MS);

    @AutoClose
    private final TestSession mount = new TestSession(server, new TellsLocks(), TIMEOUT_MS);

    private final MetadataSession session = mount.session;
    private final FileLocks locks =
            new FileLocks(session, mount.threads, 1, TIMEOUT_MS, MountRecord.NONE);

    private final class TellsLocks extends QuietListener {
        @Override
        public void onSessionLost() {
            locks.events().onSessionLost();
        }
    }

    private static RequestedLock want(InodeId inode, boolean waits) {
        return new RequestedLock(inode, 3, LockKind.POSIX, 33, true, 0, 9, 0, waits, Job.NONE);
    }

    /** It keeps no delegation. */
    private Status otherLocks() {
        var lock = new RangeLock(OTHER, true, 0, 9, 0);
        Status got = server.other(FILE, new LockOp.Lock(lock, false, 0));
        if (got == Status.DONE) {
            server.other(FILE, new LockOp.HandOver(List.of(lock)));
        }
        return got;
    }

    private void otherUnlocks() {
        assertEquals(Status.DONE, server.other(FILE, new LockOp.Unlock(OTHER, 0, 9)));
    }

    private void tellNotices() {
        server.takeNotices().forEach(locks.events()::onNotice);
    }

    /** A program waits for a lock that the other session has. */
    private Future<?> waitingProgram() {
        session.open();
        assertEquals(Status.DONE, otherLocks());
        Future<?> program = mount.threads.submit(() -> locks.lock(want(FILE, true)));
        await().until(() -> server.waitCount() == 1);
        return program;
    }

    /** Another program's call finds out that the session is gone. */
    private Future<?> finderOut() {
        return mount.threads.submit(() -> locks.conflict(want(OTHER_FILE, false)));
    }

    @Test
    void whoWaitsForALockWaitsOnInTheNextSession() throws Exception {
        Future<?> program = waitingProgram();
        var next = server.holdNextSession();
        server.evict();
        Future<?> finder = finderOut();
        // The waiter too asks before there is a new session.
        await().until(() -> server.refused() >= 2);
        next.complete(null);
        finder.get(TIMEOUT_MS, TimeUnit.MILLISECONDS);
        await().until(() -> server.waitCount() == 1);
        otherUnlocks();
        tellNotices();
        program.get(TIMEOUT_MS, TimeUnit.MILLISECONDS);
        assertEquals(Status.CONFLICT, otherLocks());
    }

    @Test
    void whatIsGrantedInTheNextSessionIsGivenUpThere() {
        session.open();
        locks.lock(want(FILE, false));
        locks.unlock(want(FILE, false));
        server.evict();
        locks.lock(want(FILE, false)); // The delegation goes back first, which tells of the loss.
        assertEquals(Status.CONFLICT, otherLocks());
        locks.unlock(want(FILE, false));
        assertEquals(Status.DONE, otherLocks());
    }

    @Test
    void aGrantOfALostSessionThatIsToldLateIsNone() throws Exception {
        Future<?> program = waitingProgram();
        otherUnlocks();
        var late = server.takeNotices();
        assertEquals(1, late.size());
        server.evict();
        assertEquals(Status.DONE, otherLocks());
        LockedInode file = locks.events().find(FILE);
        file.requestLock.lock();
        try {
            finderOut().get(TIMEOUT_MS, TimeUnit.MILLISECONDS);
            await().until(file.requestLock::hasQueuedThreads);
            late.forEach(locks.events()::onNotice);
        } finally {
            file.requestLock.unlock();
        }
        await().until(() -> server.waitCount() == 1);
        await().during(Duration.ofMillis(300)).until(() -> !program.isDone());
        otherUnlocks();
        tellNotices();
        program.get(TIMEOUT_MS, TimeUnit.MILLISECONDS);
        assertEquals(Status.CONFLICT, otherLocks());
    }

    @Test
    void aLockThatWasLostIsToldUntilItsHandleIsClosed() throws Exception {
        session.open();
        locks.lock(want(FILE, false));
        server.evict();
        finderOut().get(TIMEOUT_MS, TimeUnit.MILLISECONDS);
        assertThrows(FsException.class, () -> locks.check(3));
        assertThrows(FsException.class, () -> locks.lock(want(FILE, false)));
        locks.release(FILE, 3);
        locks.check(3);
        locks.lock(want(FILE, false));
        assertEquals(Status.CONFLICT, otherLocks());
    }

    @Test
    void aLostLockLeavesNoStateButItsError() throws Exception {
        session.open();
        locks.lock(want(FILE, false));
        locks.events().sweep();
        assertNotNull(locks.events().find(FILE));
        server.evict();
        finderOut().get(TIMEOUT_MS, TimeUnit.MILLISECONDS);
        locks.events().sweep();
        assertNull(locks.events().find(FILE));
        assertThrows(FsException.class, () -> locks.check(3));
    }
}
