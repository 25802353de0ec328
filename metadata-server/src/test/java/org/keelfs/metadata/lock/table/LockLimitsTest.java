package org.keelfs.metadata.lock.table;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.LockResult.Status;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.lock.RangeLock;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/** The locks of all sessions fit into the memory of the server. */
final class LockLimitsTest {
    private static final SessionId A = new SessionId(1);
    private static final SessionId B = new SessionId(2);
    private static final InodeId FILE = new InodeId(1);
    private static final long SECOND = 1_000_000_000L;

    private final LeaseTable leases = new LeaseTable(LockTableTest.TIMES, 0, () -> 0);
    private final LockTable table =
            new LockTable(LockTableConfig.forHeap(1 << 20), leases, id -> id);
    private final LockTableTest.Recorder out = new LockTableTest.Recorder();
    private long sequence;

    @BeforeEach
    void open() {
        leases.onOpen(A, 0);
        leases.onOpen(B, 0);
    }

    @AfterEach
    void end() {
        for (SessionId session : List.of(A, B)) {
            leases.onClose(session, 0, out);
            table.onSessionEnd(session, out);
        }
        table.invariants();
    }

    private static RangeLock range(SessionId session, long owner, long at) {
        return new RangeLock(new LockOwner(session, LockKind.POSIX, owner), true, at, at, 0);
    }

    private Status ask(SessionId session, InodeId inode, LockOp op) {
        return table.onRequest(session, ++sequence, inode, op, SECOND, out).status();
    }

    private Status lock(SessionId session, InodeId inode) {
        return ask(session, inode, new LockOp.Lock(range(session, 1, 0), false, 0));
    }

    @Test
    void oneSessionLeavesRoomForTheInodesOfOthers() {
        long granted =
                LongStream.range(10, 1_000)
                        .filter(i -> lock(A, new InodeId(i)) == Status.DONE)
                        .count();
        assertTrue(granted > 100 && granted < 200, granted + " inodes");
        assertEquals(Status.DONE, lock(B, FILE));
    }

    @Test
    void waitsHaveALimit() {
        assertEquals(Status.DONE, lock(B, FILE));
        assertEquals(Status.DONE, ask(B, FILE, new LockOp.HandOver(List.of(range(B, 1, 0)))));
        Status last = Status.WAITING;
        for (int i = 1; i < 1_000 && last == Status.WAITING; i++) {
            last = ask(A, FILE, new LockOp.Lock(range(A, i, 0), true, i));
        }
        assertEquals(Status.TOO_MANY, last);
    }

    @Test
    void aHandOverWaitsForRoom() {
        assertEquals(Status.DONE, lock(A, FILE));
        List<RangeLock> many =
                LongStream.range(0, 2_000).mapToObj(i -> range(A, 1, 2 * i)).toList();
        assertEquals(Status.GRACE, ask(A, FILE, new LockOp.HandOver(many)));
        assertEquals(A, table.delegatedTo(FILE));
        assertEquals(Status.DONE, ask(A, FILE, new LockOp.HandOver(many.subList(0, 1_200))));
    }

    @Test
    void inodesWithoutLocksMakeRoom() {
        for (long i = 1; i < 1_000; i++) {
            var test = new LockOp.Test(range(A, 1, 0));
            assertEquals(
                    Status.DONE,
                    table.onRequest(A, i, new InodeId(i), test, i * SECOND / 1_000, out).status());
        }
    }

    @Test
    void tooManyComparisonsMakeTheWaitsAskAgain() {
        var waits = new LockWaits((_, _) -> {});
        for (int i = 0; i < 2_000; i++) {
            waits.locks(FILE).put(range(A, i, i));
            waits.await(FILE, range(B, i, 1), i);
        }
        waits.steps.beginInput();
        waits.unlock(FILE, range(A, 0, 0), out);
        assertEquals(0, waits.waitCount());
        assertEquals(List.of(), waits.locks(FILE).held(B));
    }

    @Test
    void theSessionsOfOneCertificateHaveOneShare() {
        var shared = new LockTable(LockTableConfig.forHeap(1 << 20), leases, _ -> "certificate");
        for (int i = 10; i < 1_000; i++) {
            var _ =
                    shared.onRequest(
                            A,
                            i,
                            new InodeId(i),
                            new LockOp.Lock(range(A, 1, 0), false, 0),
                            SECOND,
                            out);
        }
        assertEquals(
                Status.TOO_MANY,
                shared.onRequest(B, 1, FILE, new LockOp.Lock(range(B, 1, 0), false, 0), SECOND, out)
                        .status());
    }
}
