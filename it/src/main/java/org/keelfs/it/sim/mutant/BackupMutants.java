package org.keelfs.it.sim.mutant;

import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.failover.FailoverRules;
import org.keelfs.metadata.log.Submitted;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.restore.CreateHoldTransaction;
import org.keelfs.metadata.restore.HoldStep;
import org.keelfs.metadata.restore.RestoreTransaction;
import org.keelfs.wire.proto.BackupProto.BackupHold;

/** Variants that break one rule of the holds of backups. */
final class BackupMutants {
    private BackupMutants() {}

    /** Calls go on between the record of a hold and its checkpoint. */
    static final class CheckpointIsLate extends FailoverRules {
        @Override
        public boolean pausesForCheckpoint() {
            return false;
        }
    }

    /** A restore deletes the snapshots of its hold. */
    static final class RestoreDropsSnapshots extends FailoverRules {
        @Override
        public Transaction<?> restore(RestoreTransaction restore) {
            return tables -> {
                Long result = restore.apply(tables);
                tables.snapshots().all().forEach(row -> tables.snapshots().beginDeletion(row, 0));
                return result;
            };
        }
    }

    /** A new hold takes the place of an older one before its file is stored. */
    static FailoverRules releasingBeforeConfirmation() {
        return followedBy(
                command ->
                        command instanceof CreateHoldTransaction create
                                ? new HoldStep.Confirm(
                                        BackupHold.newBuilder().setId(create.id()).build(),
                                        "",
                                        false)
                                : null);
    }

    /** A release waits for no node. */
    static FailoverRules releasingBeforeMark() {
        return followedBy(
                command ->
                        command instanceof HoldStep.BeginRelease release
                                ? new HoldStep.EndRelease(release.holds())
                                : null);
    }

    private static FailoverRules followedBy(Function<Transaction<?>, @Nullable HoldStep> extra) {
        return LogMutants.with(
                log ->
                        new ForwardingLog(log) {
                            @Override
                            public <T> CompletableFuture<Submitted<T>> submit(
                                    Transaction<T> command) {
                                var done = super.submit(command);
                                if (extra.apply(command) instanceof HoldStep step) {
                                    var _ = super.submit(step);
                                }
                                return done;
                            }
                        });
    }
}
