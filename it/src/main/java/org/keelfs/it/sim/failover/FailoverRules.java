package org.keelfs.it.sim.failover;

import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LeaseTable;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.restore.RestoreTransaction;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.replication.Applier;
import org.keelfs.replication.SlowLeaderDetector;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.tables.KeySpace;
import org.keelfs.tables.proto.Rows.LogEntry;
import org.keelfs.tables.proto.Rows.RowChange;

/** The seams at which a broken variant changes a run. This class changes nothing. */
public class FailoverRules {
    /** The product's services of one term. */
    public record Services(
            RpcHandler handler,
            MetadataLog log,
            long incarnation,
            Sessions sessions,
            LeaseTable table,
            LeaseDriver leases) {}

    /**
     * The log as the services of a term see it.
     *
     * @param leaseTermMs the setting of this server
     */
    public MetadataLog log(MetadataLog log, int leaseTermMs) {
        return log;
    }

    /**
     * The handler of the calls of a term that begins.
     *
     * @param earlier the services of the last term of the same process
     */
    public RpcHandler handler(Services services, @Nullable Services earlier) {
        return services.handler();
    }

    /**
     * The rows on which a term begins.
     *
     * @param unanswered the entry that was on its way when the last term of the same process ended
     */
    public KeySpace belowLayers(KeySpace committed, List<RowChange> unanswered) {
        return committed;
    }

    /**
     * Whether a server with a term serves a call now.
     *
     * @param proven whether a commit proves that the server led at the call's arrival
     * @param hasCommitted whether any commit has ended since that arrival
     */
    public boolean takes(RpcMethod method, boolean proven, boolean hasCommitted) {
        return proven;
    }

    /** The detector of a server that starts. */
    public SlowLeaderDetector detector(long nowNs) {
        return new SlowLeaderDetector(nowNs);
    }

    /** Applies a committed entry. Returns whether the entry counts. */
    public boolean apply(Applier applier, Applier.Target tables, long term, LogEntry entry) {
        return applier.apply(term, entry);
    }

    /** Whether a client keeps its connection to the last leader, and takes answers from there. */
    public boolean takesLateAnswers() {
        return false;
    }

    /** The time of a lost lock, as a mount that resumes takes it. */
    public OptionalLong lockLostNs(OptionalLong lostNs) {
        return lostNs;
    }

    /** Whether a lock that a program has released can count as lost. */
    public boolean remembersReleasedLocks() {
        return true;
    }

    /** Whether no call runs between the record of a hold and its checkpoint. */
    public boolean pausesForCheckpoint() {
        return true;
    }

    /** The command that prepares a backup for its server. */
    public Transaction<?> restore(RestoreTransaction restore) {
        return restore;
    }
}
