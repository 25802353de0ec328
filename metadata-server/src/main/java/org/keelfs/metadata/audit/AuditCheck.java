package org.keelfs.metadata.audit;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditChains;
import org.keelfs.audit.AuditLine;
import org.keelfs.schema.AuditTables;
import org.keelfs.wire.proto.AuditProto.AuditChainEnds;
import org.keelfs.wire.proto.AuditProto.AuditCursor;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditPoint;
import org.keelfs.wire.proto.AuditProto.AuditRecord;
import org.keelfs.wire.proto.AuditProto.AuditSource;
import org.keelfs.wire.proto.AuditProto.AuditVerifyReply;
import org.keelfs.wire.proto.AuditProto.AuditVerifyRequest;

/**
 * Verifies the hash chains of the audit log, one page at a time, to detect records that were
 * changed or removed. Stateless.
 */
public final class AuditCheck {
    private static final int PAGE_ROWS = 1_000;
    private static final long PAGE_BYTES = 4 << 20;

    private AuditCheck() {}

    /** Checks the page at the request's cursor. */
    public static AuditVerifyReply page(AuditTables rows, AuditVerifyRequest request) {
        int chain = Math.clamp(request.getCursor().getChain(), 0, AuditChains.CHAINS - 1);
        AuditChainEnds ends = new AuditChains(rows).head().getChains(chain);
        AuditPoint at = request.getCursor().getAfter();
        // The size limit may have dropped records since the last page.
        at = at.getRecord() <= ends.getDropped().getRecord() ? ends.getDropped() : at;
        var reply = AuditVerifyReply.newBuilder();
        List<AuditTables.Row> page = rows.rowsAfter(chain, at.getRecord(), PAGE_ROWS, PAGE_BYTES);
        for (AuditTables.Row row : page) {
            AuditRecord record = AuditChains.recordOf(row.value());
            if (reply.getOldestMs() == 0) {
                reply.setOldestMs(record.getTimeMs());
            }
            reply.setEntries(reply.getEntries() + record.getEventsCount());
            String finding = finding(at, row, record);
            if (finding != null
                    && (record.getTimeMs() >= request.getSinceMs() || record.getTimeMs() == 0)) {
                reply.addFindings(finding);
            }
            at = AuditChains.point(row.number(), AuditChains.storedHash(row.value()));
        }
        long last = ends.getLast().getRecord();
        if (!page.isEmpty() && at.getRecord() != last) {
            return reply.setCursor(AuditCursor.newBuilder().setChain(chain).setAfter(at)).build();
        }
        if (!at.equals(ends.getLast())) {
            reply.addFindings(
                    "cut off: the log ends with record %d, which is not its last record %d"
                            .formatted(at.getRecord(), last));
        }
        if (chain + 1 < AuditChains.CHAINS) {
            reply.setCursor(AuditCursor.newBuilder().setChain(chain + 1));
        }
        return reply.build();
    }

    private static @Nullable String finding(
            AuditPoint before, AuditTables.Row row, AuditRecord record) {
        String name = "record %d of %s".formatted(row.number(), AuditLine.time(record.getTimeMs()));
        if (record.getPrevious() > before.getRecord()) {
            return "removed: records between %d and %s are missing"
                    .formatted(before.getRecord(), name);
        }
        if (!AuditChains.hash(before.getHash(), row.number(), row.value())
                .equals(AuditChains.storedHash(row.value()))) {
            return "changed: %s does not match its hash".formatted(name);
        }
        for (AuditEvent event : record.getEventsList()) {
            if (event.getSource() == AuditSource.GAP_IN_LOG) {
                return "%s: %s (noted in %s)".formatted(event.getAction(), event.getDetail(), name);
            }
        }
        return null;
    }
}
