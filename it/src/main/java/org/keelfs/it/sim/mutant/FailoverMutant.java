package org.keelfs.it.sim.mutant;

import static org.keelfs.it.sim.failover.FailoverPromise.CACHES_ARE_COHERENT;
import static org.keelfs.it.sim.failover.FailoverPromise.LEASES_SURVIVE;
import static org.keelfs.it.sim.failover.FailoverPromise.LIVE_CHUNKS_STAY;
import static org.keelfs.it.sim.failover.FailoverPromise.NOTHING_ANSWERED_IS_LOST;
import static org.keelfs.it.sim.failover.FailoverPromise.NO_LATE_CHANGE_OVER_ANOTHER;
import static org.keelfs.it.sim.failover.FailoverPromise.NUMBERS_ARE_UNIQUE;
import static org.keelfs.it.sim.failover.FailoverPromise.TABLES_ARE_EQUAL;

import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.failover.FailoverFault;
import org.keelfs.it.sim.failover.FailoverOptions;
import org.keelfs.it.sim.failover.FailoverPromise;
import org.keelfs.it.sim.failover.FailoverRules;
import org.keelfs.it.sim.failover.FailoverRun;
import org.keelfs.metadata.transaction.ChunkTransaction;
import org.keelfs.metadata.transaction.StampTransaction;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * Variants of a failover that are broken on purpose. Each one runs under the same faults and checks
 * as the product, and some seed must show the promise that it breaks.
 */
public enum FailoverMutant {
    ANSWERS_BEFORE_COMMIT(
            NOTHING_ANSWERED_IS_LOST,
            FailoverFault.CUT_SERVER_FROM_PEERS,
            () -> LogMutants.with(LogMutants.AnswersEarly::new)),
    ANSWERS_REPETITION_BEFORE_COMMIT(
            NOTHING_ANSWERED_IS_LOST,
            FailoverFault.CUT_SERVER_FROM_PEERS,
            TermMutants.AnswersRepetitionEarly::new),
    HANDS_OUT_UNCOMMITTED_EPOCH(
            NOTHING_ANSWERED_IS_LOST,
            FailoverFault.CUT_SERVER_FROM_PEERS,
            () -> LogMutants.with(LogMutants.HandsOutEarly::new)),
    ORDERS_UNCOMMITTED_DROP(
            LIVE_CHUNKS_STAY,
            FailoverFault.CUT_SERVER_FROM_PEERS,
            () -> LogMutants.with(LogMutants.DropsEarly::new)),
    RENEWS_WITHOUT_RECENT_COMMIT(
            FailoverPromise.ONLY_A_LEADER_SERVES,
            FailoverFault.SPLIT,
            TermMutants.RenewsWithoutCommit::new),
    SERVES_AFTER_ANY_COMMIT(
            FailoverPromise.ONLY_A_LEADER_SERVES,
            FailoverFault.HUNG_LEADER_DISK,
            TermMutants.ServesAfterAnyCommit::new),
    STAYS_SILENT(
            FailoverPromise.PROGRESS, FailoverFault.HUNG_LEADER_DISK, TermMutants.StaysSilent::new),
    KEEPS_LAYERS_OF_EARLIER_TERM(
            TABLES_ARE_EQUAL, FailoverFault.CUT_SERVER_FROM_PEERS, TermMutants.KeepsLayers::new),
    KEEPS_LEASES_OF_EARLIER_TERM(
            LEASES_SURVIVE, FailoverFault.CUT_SERVER_FROM_PEERS, TermMutants.KeepsLeases::new),
    GOES_ON_IN_LAST_RANGE_OF_EPOCHS(
            NUMBERS_ARE_UNIQUE,
            FailoverFault.KILL_SERVER,
            () -> LogMutants.with(LogMutants.GoesOnInLastRange::new)),
    GRANTS_BEFORE_ALL_HAVE_RECLAIMED(
            CACHES_ARE_COHERENT, FailoverFault.CUT_MOUNT, TermMutants.GrantsEarly::new),
    WAITS_FOR_ITS_OWN_LEASE_TERM(
            CACHES_ARE_COHERENT, FailoverFault.CUT_MOUNT, LogMutants.WaitsOwnTerm::new),
    TAKES_GRANT_OF_LOWER_INCARNATION(
            CACHES_ARE_COHERENT, FailoverFault.LATE_MESSAGES, TermMutants.KeepsOldConnection::new),
    SHOWS_HALF_OF_A_RECORD(
            TABLES_ARE_EQUAL, FailoverFault.CUT_SERVER_FROM_PEERS, TermMutants.WritesEachPart::new),
    COUNTS_A_REPEATED_BATCH_AGAIN(
            FailoverPromise.SUMS_ARE_RIGHT,
            FailoverFault.KILL_SERVER,
            () -> LogMutants.with(LogMutants.CountsRepetition::new)),
    DROPS_ORPHANS_AFTER_RESTORE(
            LIVE_CHUNKS_STAY,
            FailoverFault.KILL_SERVER,
            () -> LogMutants.with(LogMutants::hidingRestore)),
    ANSWERS_UNCOMMITTED_SNAPSHOT(
            FailoverPromise.ADMIN_CHANGES_STAY,
            FailoverFault.CUT_SERVER_FROM_PEERS,
            () -> LogMutants.answeringEarly("CreateSnapshotTransaction")),
    ANSWERS_UNCOMMITTED_DELETION(
            FailoverPromise.ADMIN_CHANGES_STAY,
            FailoverFault.CUT_SERVER_FROM_PEERS,
            () -> LogMutants.answeringEarly("DeleteSnapshotTransaction")),
    ANSWERS_UNCOMMITTED_QUOTA(
            FailoverPromise.ADMIN_CHANGES_STAY,
            FailoverFault.CUT_SERVER_FROM_PEERS,
            () -> LogMutants.answeringEarly("SetQuotaTransaction", "RecordUsageTransaction")),
    ANSWERS_UNCOMMITTED_ROLE(
            FailoverPromise.ADMIN_CHANGES_STAY,
            FailoverFault.CUT_SERVER_FROM_PEERS,
            () -> LogMutants.answeringEarly("ChangePeopleTransaction")),
    CHECKPOINT_IS_LATE(
            FailoverPromise.BACKUPS_ARE_EXACT,
            FailoverFault.KILL_SERVER,
            BackupMutants.CheckpointIsLate::new),
    RESTORE_DROPS_THE_HELD_SNAPSHOTS(
            FailoverPromise.BACKUPS_ARE_EXACT,
            FailoverFault.KILL_SERVER,
            BackupMutants.RestoreDropsSnapshots::new),
    RELEASES_BEFORE_THE_CONFIRMATION(
            FailoverPromise.BACKUPS_ARE_EXACT,
            FailoverFault.KILL_SERVER,
            BackupMutants::releasingBeforeConfirmation),
    RELEASES_BEFORE_THE_MARK(
            FailoverPromise.BACKUPS_ARE_EXACT,
            FailoverFault.KILL_SERVER,
            BackupMutants::releasingBeforeMark),
    NO_STAMP_FOR_A_LAYOUT(
            NO_LATE_CHANGE_OVER_ANOTHER,
            null,
            () -> SuspensionMutants.withoutStampsOf(ChunkTransaction.class)),
    NO_STAMP_FOR_A_LOCK(
            NO_LATE_CHANGE_OVER_ANOTHER,
            null,
            () -> SuspensionMutants.withoutStampsOf(StampTransaction.class)),
    STAMPS_ONLY_IN_MEMORY(
            NO_LATE_CHANGE_OVER_ANOTHER,
            null,
            () -> LogMutants.with(SuspensionMutants::forgettingStamps)),
    JUDGES_BEFORE_THE_RECALL(
            NO_LATE_CHANGE_OVER_ANOTHER, null, SuspensionMutants.JudgesBeforeRecall::new),
    IGNORES_LOST_LOCKS(NO_LATE_CHANGE_OVER_ANOTHER, null, SuspensionMutants.IgnoresLostLocks::new),
    IGNORES_RELEASED_LOCKS(
            NO_LATE_CHANGE_OVER_ANOTHER, null, SuspensionMutants.IgnoresReleasedLocks::new),
    A_RENEWAL_REVIVES_LEASES(CACHES_ARE_COHERENT, null, SuspensionMutants::reviving),
    BREAKS_BEFORE_THE_RECORD(
            NO_LATE_CHANGE_OVER_ANOTHER,
            null,
            () -> LogMutants.with(SuspensionMutants.BreaksBeforeRecord::new)),
    TAKES_AN_OLD_BATCH(
            NO_LATE_CHANGE_OVER_ANOTHER,
            null,
            () -> SuspensionMutants.withBatches(SubmitRequest.Builder::clearCancelled)),
    THE_QUEUE_SKIPS_A_FAILURE(
            FailoverPromise.COMMANDS_KEEP_THEIR_ORDER,
            null,
            () -> SuspensionMutants.withBatches(SubmitRequest.Builder::clearReplay)),
    READS_STAMP(FailoverPromise.ONLY_CONFLICTS_ARE_LOST, null, SuspensionMutants::stampingReads);

    private final FailoverPromise broken;

    /** Null: the runs have suspensions. */
    private final @Nullable FailoverFault favourite;

    @SuppressWarnings("ImmutableEnumChecker") // The suppliers have no state.
    private final Supplier<FailoverRules> rules;

    FailoverMutant(
            FailoverPromise broken,
            @Nullable FailoverFault favourite,
            Supplier<FailoverRules> rules) {
        this.broken = broken;
        this.favourite = favourite;
        this.rules = rules;
    }

    /** The options of a seed, with the fault that shows this variant most often. */
    public FailoverOptions options(long seed) {
        if (favourite == null) {
            return FailoverOptions.withSuspensions(seed);
        }
        var plain = FailoverOptions.of(seed, favourite);
        return broken == FailoverPromise.ADMIN_CHANGES_STAY
                        || broken == FailoverPromise.BACKUPS_ARE_EXACT
                ? plain.withAdmin()
                : plain;
    }

    /** The rules for one run. */
    public FailoverRules rules() {
        return rules.get();
    }

    /** The first seed from 1 that breaks this variant's promise; 0: none up to the limit does. */
    public long caughtBy(long seedsMax) {
        for (long seed = 1; seed <= seedsMax; seed++) {
            var violation = FailoverRun.run(seed, options(seed), rules(), false).violation();
            if (violation != null && violation.promise() == broken) {
                return seed;
            }
        }
        return 0;
    }
}
