package org.keelfs.metadata.fsck;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.keelfs.base.Clock;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.table.LeaseNeed;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.RowRepair;
import org.keelfs.schema.Tables;

/**
 * Applies repairs to the tables, one at a time. Leases on the affected inodes are recalled first,
 * as for a command of another mount. May be called from any thread.
 */
public final class RowRepairs {
    /**
     * How long to wait for mounts to return their leases. It equals the timeout that a mount uses
     * for its calls.
     */
    private static final long WAIT_NS = 60_000_000_000L;

    /** The session id that the server uses for itself. No mount has it. */
    private static final SessionId SERVER = new SessionId(0);

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final LeaseDriver leases;

    /** One repair as a record of the log. Returns whether it was applied. */
    private record RepairTransaction(RowRepair repair) implements Transaction<Boolean> {
        @Override
        public Boolean apply(Tables tables) {
            return repair.apply(tables);
        }
    }

    public RowRepairs(MetadataLog log, Executor executor, Clock clock, LeaseDriver leases) {
        this.log = log;
        this.executor = executor;
        this.clock = clock;
        this.leases = leases;
    }

    /**
     * Waits until the repair is applied. Returns whether the rows were still in the state in which
     * the check found them.
     */
    boolean apply(RowRepair repair) {
        var done = new CompletableFuture<Boolean>();
        executor.execute(
                () -> {
                    List<InodeId> touched = log.read(repair::touched);
                    leases.open(SERVER);
                    leases.request(
                            SERVER,
                            touched.stream().map(LeaseNeed::clear).toList(),
                            new Cleared(repair, touched, done));
                });
        return CheckWaits.await(done);
    }

    private final class Cleared implements LeaseDriver.Waiter {
        private final RowRepair repair;
        private final List<InodeId> touched;
        private final CompletableFuture<Boolean> done;
        private final long deadlineNs = clock.nanoTime() + WAIT_NS;

        Cleared(RowRepair repair, List<InodeId> touched, CompletableFuture<Boolean> done) {
            this.repair = repair;
            this.touched = touched;
            this.done = done;
        }

        @Override
        public void granted(long token, List<LeaseState> none) {
            boolean clear = touched.containsAll(log.read(repair::touched));
            var applied =
                    clear
                            ? log.submitSynced(new RepairTransaction(repair))
                            : CompletableFuture.completedFuture(false);
            var _ =
                    applied.whenCompleteAsync(
                            (changed, failure) -> {
                                leases.applied(token);
                                end(failure == null && changed);
                            },
                            executor);
        }

        private void end(boolean applied) {
            leases.close(SERVER);
            done.complete(applied);
        }

        @Override
        public void refused() {
            end(false);
        }

        @Override
        public boolean isOver(long nowNs) {
            return nowNs - deadlineNs >= 0;
        }

        @Override
        public void expired() {
            end(false);
        }
    }
}
