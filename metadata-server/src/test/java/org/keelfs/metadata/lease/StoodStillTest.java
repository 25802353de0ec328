package org.keelfs.metadata.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Clock;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lease.LeaseNeed;
import org.keelfs.lease.LeaseReturn;
import org.keelfs.lease.LeaseState;
import org.keelfs.lease.LeaseTable;
import org.keelfs.lease.LeaseTableConfig;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/** The server itself was stopped or busy, and has read no renewals meanwhile. */
final class StoodStillTest {
    private static final long SECOND = 1_000_000_000L;
    private static final SessionId HOLDER = new SessionId(1);
    private static final SessionId WAITING = new SessionId(2);
    private static final InodeId FILE = new InodeId(10);

    private final List<SessionId> evicted = new ArrayList<>();
    private long now = SECOND;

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
    }

    private static final class Patient implements LeaseDriver.Waiter {
        @Override
        public void granted(long token, List<LeaseState> leases) {}

        @Override
        public void refused() {}

        @Override
        public boolean isOver(long nowNs) {
            return false;
        }

        @Override
        public void expired() {}
    }

    @Test
    void whoRenewedMeanwhileIsNotEvicted(@TempDir Path scratch) {
        var times =
                new LeaseTableConfig(
                        30 * SECOND, 5 * SECOND, 30 * SECOND, 600 * SECOND, 5 * SECOND, 100, 1000);
        var failures = new ArrayList<Throwable>();
        LocalLog log =
                LocalLog.open(
                        scratch, StoreBudget.SMALL, Thread.ofPlatform().factory(), failures::add);
        try {
            var leases =
                    new LeaseDriver(
                            new LeaseTable(times, 1, () -> 0),
                            new ManualClock(),
                            new Evictions(),
                            new Neighbours(log),
                            Runnable::run);
            leases.open(HOLDER);
            leases.open(WAITING);
            LeaseState held = leases.tryGrant(HOLDER, FILE, LeaseMode.WRITE);
            assertNotNull(held);
            leases.request(WAITING, List.of(LeaseNeed.read(FILE)), new Patient());
            leases.tick();

            now += 60 * SECOND;
            leases.tick();
            assertTrue(leases.renew(HOLDER, 1, false), "the renewal that waited to be read");
            var _ =
                    leases.giveBack(
                            HOLDER,
                            FILE,
                            new LeaseReturn(held.generation(), LeaseMode.NONE, false));
            leases.tick();
            assertEquals(List.of(), evicted);
        } finally {
            log.close();
        }
        assertEquals(List.of(), failures);
    }
}
