package org.keelfs.metadata.restore;

import com.google.protobuf.ByteString;
import java.util.Set;
import org.keelfs.audit.AuditChains;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.transaction.EndSessionTransaction;
import org.keelfs.metadata.transaction.RevokeTransaction;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;

/**
 * Makes a restored copy of the tables safe to run on, without needing information from any node.
 * Returns the time up to which the certificates of the former servers are revoked.
 *
 * @param servers names of the former metadata servers
 * @param secret replaces the secret of the tables
 * @param nowMs milliseconds since 1970
 * @param accept whether the server accepts an exact restore itself
 */
public record RestoreTransaction(Set<String> servers, ByteString secret, long nowMs, boolean accept)
        implements Transaction<Long> {
    @Override
    public Long apply(Tables tables) {
        var _ = new HoldStep.BeginRestore(accept).apply(tables);
        for (SessionRow session : tables.sessions()) {
            var _ = new EndSessionTransaction(session.id(), true).apply(tables);
        }
        var _ = JumpTransaction.withoutMark(tables).apply(tables);
        tables.putSecret(secret.toByteArray());
        new AuditChains(tables.audit())
                .appendGap(
                        "restore",
                        "the metadata was restored from a copy: entries after the copy are lost",
                        nowMs);
        for (String name : servers) {
            var _ = new RevokeTransaction(name, nowMs).apply(tables);
        }
        return tables.revocations().stream()
                .filter(row -> servers.contains(row.name()))
                .mapToLong(RevocationRow::untilMs)
                .max()
                .orElse(nowMs);
    }
}
