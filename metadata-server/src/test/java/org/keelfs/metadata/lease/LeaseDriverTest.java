package org.keelfs.metadata.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Clock;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.lease.table.LeaseNeed;
import org.keelfs.metadata.lease.table.LeaseReturn;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lease.table.LeaseTableConfig;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/** The deadlines that the driver of the leases handles at a tick. */
final class LeaseDriverTest {
    private static final long SECOND = 1_000_000_000L;
    private static final SessionId HOLDER = new SessionId(1);
    private static final SessionId WAITING = new SessionId(2);
    private static final InodeId FILE = new InodeId(10);

    private final List<SessionId> evicted = new ArrayList<>();
    private final List<Throwable> failures = new ArrayList<>();
    private long now = SECOND;
    private final LocalLog log;
    private final LeaseDriver leases;

    LeaseDriverTest(@TempDir Path scratch) {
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
        log =
                LocalLog.open(
                        scratch, StoreBudget.SMALL, Thread.ofPlatform().factory(), failures::add);
        leases =
                new LeaseDriver(
                        new LeaseTable(times, 1, () -> 0),
                        new ManualClock(),
                        new Evictions(),
                        new Neighbours(log),
                        Runnable::run);
        leases.open(HOLDER);
        leases.open(WAITING);
    }

    @AfterEach
    void close() {
        log.close();
        assertEquals(List.of(), failures);
    }

    private final class ManualClock implements Clock {
        @Override
        public long nanoTime() {
            return now;
        }

        @Override
        public long sinceBootNs() {
            return now;
        }

        @Override
        public long wallNs() {
            return now;
        }
    }

    private final class Evictions implements LeaseDriver.Port {
        @Override
        public void recall(SessionId holder, List<LeaseDriver.Recalled> recalls) {}

        @Override
        public void evict(SessionId session, String why, Runnable done) {
            evicted.add(session);
        }

        @Override
        public void suspend(
                SessionId session, String why, Consumer<LeaseDriver.RecordedSuspension> done) {
            throw new AssertionError(session + " cannot resume");
        }
    }

    private record Waiting(long untilNs, LongConsumer onGrant) implements LeaseDriver.Waiter {
        @Override
        public void granted(long token, List<LeaseState> leases) {
            onGrant.accept(token);
        }

        @Override
        public void refused() {}

        @Override
        public boolean isOver(long nowNs) {
            return nowNs >= untilNs;
        }

        @Override
        public void expired() {}
    }

    /** The server itself was stopped or busy, and has read no renewals meanwhile. */
    @Test
    void whoRenewedMeanwhileIsNotEvicted() {
        LeaseState held = leases.tryGrant(HOLDER, FILE, LeaseMode.WRITE);
        assertNotNull(held);
        leases.request(
                WAITING, List.of(LeaseNeed.read(FILE)), new Waiting(Long.MAX_VALUE, _ -> {}));
        leases.tick(0);

        now += 60 * SECOND;
        leases.tick(0);
        assertTrue(leases.renew(HOLDER, 1, false), "the renewal that waited to be read");
        var _ =
                leases.giveBack(
                        HOLDER, FILE, new LeaseReturn(held.generation(), LeaseMode.NONE, false));
        leases.tick(0);
        assertEquals(List.of(), evicted);
    }

    /** The end of the first request lets the command pass, and its caller is gone as well. */
    @Test
    void aCommandThatExpiresBehindAnotherRequestLeavesItsInodeFree() {
        List<LeaseNeed> command = List.of(LeaseNeed.clear(FILE));
        var notDurable = new ArrayList<Long>();
        leases.request(HOLDER, command, new Waiting(Long.MAX_VALUE, notDurable::add));
        leases.request(WAITING, List.of(LeaseNeed.read(FILE)), new Waiting(now, _ -> {}));
        leases.request(WAITING, command, new Waiting(now, notDurable::add));
        assertEquals(1, notDurable.size());

        leases.tick(0);
        notDurable.forEach(leases::applied);
        assertNotNull(leases.tryGrant(HOLDER, FILE, LeaseMode.READ));
    }
}
