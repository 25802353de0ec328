package org.keelfs.metadata.restore;

import org.keelfs.audit.AuditChains;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.BackupProto.HoldList;
import org.keelfs.wire.proto.MetadataProto.LogMark;

/**
 * Records that nodes are told of a log position. Returns the mark, not yet signed.
 *
 * @param start random id of this start of the server
 * @param nodes number of nodes that are not removed
 */
record MarkTransaction(long start, long position, int nodes) implements Transaction<LogMark> {
    @Override
    public LogMark apply(Tables tables) {
        tables.putMarkedPosition(start, position);
        var mark = LogMark.newBuilder();
        HoldList holds = Holds.list(Holds.state(tables));
        if (holds.getLast() != 0) {
            mark.setHolds(holds);
        }
        return mark.setStart(start)
                .setPosition(position)
                .addAllCounters(JumpTransaction.counters(tables))
                .addAllAudit(new AuditChains(tables.audit()).points())
                .setNodes(nodes)
                .build();
    }
}
