package org.keelfs.metadata.lease.table;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/** The lease modes PERMISSIONS and DIRECT in the server's table. */
final class SharedModesTest {
    private static final long SECOND = 1_000_000_000L;
    private static final LeaseTableConfig CONFIG =
            new LeaseTableConfig(
                    10 * SECOND,
                    2 * SECOND,
                    30 * SECOND,
                    600 * SECOND,
                    SECOND,
                    100,
                    1_000,
                    1L << 60);
    private static final SessionId A = new SessionId(1);
    private static final SessionId B = new SessionId(2);
    private static final SessionId C = new SessionId(3);
    private static final InodeId INODE = new InodeId(10);

    private final List<String> events = new ArrayList<>();
    private long lastEpoch = 1;
    private long lastToken;
    private final LeaseTable table = new LeaseTable(CONFIG, 100, () -> lastEpoch);

    private final LeaseEffects out =
            new LeaseEffects() {
                @Override
                public void recall(
                        SessionId holder, Leasable object, long generation, LeaseMode keep) {
                    events.add("recall " + holder.value());
                }

                @Override
                public void granted(long token, List<LeaseState> leases) {
                    events.add("granted " + leases.getFirst().mode());
                }

                @Override
                public void refused(long token) {}

                @Override
                public void evict(SessionId session, String why) {
                    events.add("evict " + session.value());
                }
            };

    @BeforeEach
    void open() {
        List.of(A, B, C).forEach(session -> table.onOpen(session, 0));
    }

    @CanIgnoreReturnValue
    private List<String> after(Runnable input) {
        events.clear();
        input.run();
        table.invariants();
        return List.copyOf(events);
    }

    @CanIgnoreReturnValue
    private List<String> request(SessionId session, LeaseNeed.Kind kind) {
        return after(
                () ->
                        table.onRequest(
                                ++lastToken, session, List.of(new LeaseNeed(INODE, kind)), 0, out));
    }

    @CanIgnoreReturnValue
    private List<String> giveBack(SessionId session, LeaseMode keep) {
        long generation = table.held(session, INODE).generation();
        return after(
                () -> {
                    var _ = table.onReturn(session, INODE, generation, keep, 0, out);
                });
    }

    @Test
    void changesOfEntriesAndPermissionsLeasesDoNotWaitForEachOther() {
        assertEquals(List.of("granted PERMISSIONS"), request(A, LeaseNeed.Kind.PERMISSIONS));
        assertEquals(List.of("granted NONE"), request(B, LeaseNeed.Kind.RECALL_CACHES));
        assertEquals(List.of("granted PERMISSIONS"), request(C, LeaseNeed.Kind.PERMISSIONS));
        assertEquals(List.of(), request(A, LeaseNeed.Kind.READ), "the change is not durable yet");
    }

    @Test
    void aChangeOfPermissionsRecallsTheOwnLeaseToo() {
        request(A, LeaseNeed.Kind.PERMISSIONS);
        assertEquals(List.of("recall 1"), request(A, LeaseNeed.Kind.RECALL_OTHERS));
        assertEquals(List.of("granted NONE"), giveBack(A, LeaseMode.NONE));
        assertEquals(
                List.of(), request(B, LeaseNeed.Kind.PERMISSIONS), "the change is not durable yet");
    }

    @Test
    void aReturnCannotTurnASharedModeIntoRead() {
        request(A, LeaseNeed.Kind.DIRECT);
        request(B, LeaseNeed.Kind.DIRECT);
        giveBack(A, LeaseMode.READ);
        assertEquals(LeaseMode.NONE, table.held(A, INODE).mode());
    }

    @Test
    void anEvictionWaitsUntilTheOthersHaveLeftItsEpochs() {
        request(A, LeaseNeed.Kind.DIRECT);
        lastEpoch = 2;
        request(B, LeaseNeed.Kind.DIRECT);
        assertEquals(1, table.held(B, INODE).since(), "the holders share their epochs");

        assertEquals(List.of("recall 2"), after(() -> table.onEvict(A, "a test", 0, out)));
        assertEquals(List.of(), request(C, LeaseNeed.Kind.DIRECT));
        assertEquals(List.of("evict 1"), giveBack(B, LeaseMode.NONE));
        assertEquals(List.of("granted DIRECT"), after(() -> table.onEvicted(A, 0, out)));
        assertEquals(2, table.held(C, INODE).since());
    }

    @Test
    void twoUnreachableHoldersDoNotWaitForEachOther() {
        request(A, LeaseNeed.Kind.DIRECT);
        request(B, LeaseNeed.Kind.DIRECT);
        after(() -> table.onEvict(A, "a test", 0, out));
        assertTrue(
                after(() -> table.onTick(13 * SECOND, out))
                        .containsAll(List.of("evict 1", "evict 2")));
    }
}
