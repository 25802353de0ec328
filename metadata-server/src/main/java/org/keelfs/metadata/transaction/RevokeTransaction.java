package org.keelfs.metadata.transaction;

import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Counter;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.MessageLimits;

/**
 * Revokes all certificates of a name that were issued up to now. Returns all revocations.
 *
 * @param nowMs milliseconds since 1970
 */
public record RevokeTransaction(String name, long nowMs)
        implements Transaction<List<RevocationRow>> {
    @Override
    public List<RevocationRow> apply(Tables tables) {
        if (tables.revocations().size() >= MessageLimits.REVOCATIONS_MAX) {
            throw new FsException(
                    Errno.ENOSPC, MessageLimits.REVOCATIONS_MAX + " names are revoked already");
        }
        // If the clock was set back, an earlier revocation of the name may extend to a later time.
        long untilMs =
                tables.revocations().stream()
                        .filter(row -> row.name().equals(name))
                        .mapToLong(row -> Math.max(row.untilMs(), nowMs))
                        .findAny()
                        .orElse(nowMs);
        tables.putRevocation(new RevocationRow(name, untilMs));
        tables.putCounter(Counter.REVOKED_MS, nowMs);
        return tables.revocations();
    }
}
