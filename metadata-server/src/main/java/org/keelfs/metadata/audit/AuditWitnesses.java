package org.keelfs.metadata.audit;

import java.util.HashSet;
import java.util.Set;
import org.keelfs.audit.AuditChains;
import org.keelfs.base.Clock;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.wire.proto.AuditProto.AuditPoint;
import org.keelfs.wire.proto.MetadataProto.LogMark;

/**
 * Detects tampering with the audit log by comparing it with the marks (signed log positions) that
 * storage nodes keep and present. Each contradiction is recorded in the log, because the node's
 * mark is replaced by a new one afterwards. Confined to the service's executor.
 */
public final class AuditWitnesses {
    private final MetadataLog log;
    private final Clock clock;

    /** The newest record when this term began. */
    private final long lastAtStart;

    /** The last record of the main chain that was dropped when this term began. */
    private final long droppedAtStart;

    /**
     * The findings already recorded in this term. They are deduplicated because all nodes report
     * the same gap, and a node may retry indefinitely.
     */
    private final Set<String> recorded = new HashSet<>();

    public AuditWitnesses(MetadataLog log, Clock clock) {
        this.log = log;
        this.clock = clock;
        this.lastAtStart = log.read(tables -> new AuditChains(tables.audit()).lastNumber());
        this.droppedAtStart = log.read(tables -> new AuditChains(tables.audit()).lastDropped());
    }

    /** Called when a node presents a mark of this database. */
    public void onKnownMark(LogMark mark, String node) {
        long number =
                log.read(
                        tables ->
                                new AuditChains(tables.audit()).contradicted(mark.getAuditList()));
        long known = mark.getAuditCount() == 0 ? 0 : mark.getAudit(0).getRecord();
        if (number > lastAtStart) {
            note(
                    "cut off",
                    "tampering",
                    "the audit log was cut off after record %d: %s knows record %d"
                            .formatted(lastAtStart, node, number));
        } else if (number > 0) {
            note(
                    "rewritten",
                    "tampering",
                    "the audit log was rewritten or cut off: %s knows another record %d"
                            .formatted(node, number));
        } else if (known > 0 && known <= droppedAtStart) {
            note(
                    "dropped " + node,
                    "witness",
                    "%s cannot vouch for the audit log: all records that it knows are gone"
                            .formatted(node));
        }
    }

    /**
     * Called when a node presents a mark that a restore accounts for. It is still checked, because
     * an attacker who forged the log may also have faked the restore.
     */
    public void onCoveredMark(LogMark mark, String node) {
        if (log.read(tables -> new AuditChains(tables.audit()).contradicted(mark.getAuditList()))
                > 0) {
            onLaterMark(mark, node);
        } else {
            onKnownMark(mark, node);
        }
    }

    /** Called when a node presents a mark of a later state of the database. */
    public void onLaterMark(LogMark mark, String node) {
        long known = mark.getAuditList().stream().mapToLong(AuditPoint::getRecord).max().orElse(0);
        note(
                "restore",
                "restore",
                "the metadata is an older copy: %s knows the audit log up to record %d, and the copy ends with record %d"
                        .formatted(node, known, lastAtStart));
    }

    /**
     * Called when a node presents a mark with an invalid signature. An attacker who forged the log
     * may have replaced the key.
     */
    public void onForeignMark(String node) {
        note(
                "foreign " + node,
                "witness",
                "%s cannot vouch for the audit log: its mark is not signed with the key of this database"
                        .formatted(node));
    }

    private void note(String key, String action, String text) {
        if (recorded.add(key)) {
            var _ =
                    log.submit(new AuditTransaction.Gap(action, text, clock.wallNs() / 1_000_000))
                            .join();
        }
    }
}
