package org.keelfs.metadata.lease.table;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/** Leases on inodes that a session made before the server knew of them. */
class LeaseTableMadeTest {
    private static final long SECOND = 1_000_000_000L;
    private static final LeaseTableConfig CONFIG =
            new LeaseTableConfig(
                    30 * SECOND, 5 * SECOND, 30 * SECOND, 600 * SECOND, 5 * SECOND, 2, 3, 1L << 60);
    private static final SessionId A = new SessionId(1);
    private static final SessionId B = new SessionId(2);

    private final List<InodeId> recalled = new ArrayList<>();
    private final LeaseTable table = new LeaseTable(CONFIG, 100, () -> 0);

    private final LeaseEffects out =
            new LeaseEffects() {
                @Override
                public void recall(
                        SessionId holder, Leasable object, long generation, LeaseMode keep) {
                    recalled.add(object.inode());
                }

                @Override
                public void granted(long token, List<LeaseState> leases) {}

                @Override
                public void refused(long token) {}

                @Override
                public void evict(SessionId session, String why) {}
            };

    private LeaseMode made(SessionId session, int inode) {
        LeaseState state = table.onMade(session, new InodeId(inode), SECOND, out);
        table.invariants();
        assertNotNull(state);
        return state.mode();
    }

    @Test
    void theBoundRecallsTheOldestInsteadOfRefusing() {
        table.onOpen(A, SECOND);
        assertEquals(LeaseMode.WRITE, made(A, 10));
        assertEquals(LeaseMode.WRITE, made(A, 11));
        assertEquals(List.of(), recalled);
        assertEquals(LeaseMode.WRITE, made(A, 12));
        assertEquals(List.of(new InodeId(10)), recalled);
    }

    /** However many mounts there are, their leases fit into the server's memory. */
    @Test
    void theBoundForAllRecallsFromTheSessionWithTheMost() {
        table.onOpen(A, SECOND);
        table.onOpen(B, SECOND);
        assertEquals(LeaseMode.WRITE, made(B, 10));
        assertEquals(LeaseMode.WRITE, made(A, 11));
        assertEquals(LeaseMode.WRITE, made(A, 12));
        table.onTick(SECOND, out);
        assertEquals(List.of(), recalled);
        var third = new SessionId(3);
        table.onOpen(third, SECOND);
        assertEquals(LeaseMode.WRITE, made(third, 13));
        assertTrue(table.nextDeadlineNs() <= SECOND, "the driver must tick");
        table.onTick(SECOND, out);
        assertEquals(List.of(new InodeId(11)), recalled);
        table.onTick(SECOND, out);
        assertEquals(1, recalled.size());
    }

    @Test
    void aSessionThatKeepsRecalledLeasesFillsTheTableAndIsEnded() {
        table.onOpen(A, SECOND);
        for (int inode = 10; inode < 100; inode++) {
            assertEquals(LeaseMode.WRITE, made(A, inode));
        }
        assertTrue(table.isFull());
        for (long second = 2; second <= 32 && table.isOpen(A); second++) {
            assertTrue(table.onRenew(A, second, false, second * SECOND, out));
            table.onTick(second * SECOND, out);
        }
        assertFalse(table.isOpen(A), "it only claimed progress");
    }

    @Test
    void whileOthersReclaimItIsGrantedAllTheSame() {
        table.onRestart(Map.of(A, 30 * SECOND, B, 30 * SECOND), SECOND);
        assertNull(table.tryGrant(A, new InodeId(10), LeaseMode.WRITE));
        assertEquals(LeaseMode.WRITE, made(A, 10));
    }

    @Test
    void notBesideAnotherHolderAndNotWhenTheSessionIsOver() {
        table.onOpen(A, SECOND);
        table.onOpen(B, SECOND);
        assertEquals(LeaseMode.WRITE, made(B, 10));
        assertNull(table.onMade(A, new InodeId(10), SECOND, out));
        assertNull(table.onMade(new SessionId(3), new InodeId(11), SECOND, out));
    }

    @Test
    void anAnswerGivenAgainGrantsTheSameAgain() {
        table.onOpen(A, SECOND);
        LeaseState first = table.onMade(A, new InodeId(10), SECOND, out);
        assertEquals(first, table.onMade(A, new InodeId(10), SECOND, out));
    }
}
