package org.keelfs.metadata.heal;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.MetadataProto.HealRequest;

/**
 * Pauses, resumes or rate-limits healing at an administrator's request. The result is the limit in
 * effect: bytes per second for each node that copies, or 0 while healing is paused.
 *
 * @param bytesPerSecond the new limit, or 0 to keep the current one
 * @param configured the limit until an administrator sets one
 */
public record SetHealingTransaction(
        boolean pause, boolean resume, long bytesPerSecond, long configured)
        implements Transaction<Long> {
    public static SetHealingTransaction of(HealRequest request, long configured) {
        return new SetHealingTransaction(
                request.getPause(), request.getResume(), request.getBytesPerSecond(), configured);
    }

    @Override
    public Long apply(Tables tables) {
        if (pause || resume) {
            tables.putCounter(Counter.HEALING_PAUSED, pause ? 1 : 0);
        }
        if (bytesPerSecond > 0) {
            tables.putCounter(Counter.HEALING_RATE, bytesPerSecond);
        }
        return inEffect(tables, configured);
    }

    /** The limit on record, or 0 while healing is paused. */
    public static long inEffect(Tables tables, long configured) {
        long set = tables.counter(Counter.HEALING_RATE);
        boolean paused = tables.counter(Counter.HEALING_PAUSED) != 0;
        return paused ? 0 : set == 0 ? configured : set;
    }
}
