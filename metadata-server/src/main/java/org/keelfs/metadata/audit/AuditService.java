package org.keelfs.metadata.audit;

import com.google.protobuf.MessageLite;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.AuditTables;

/**
 * Handles the calls that read and verify the audit log. Thread-safe.
 *
 * @param readers runs the reads, so that they do not block commands
 */
public record AuditService(MetadataLog log, AuditLog audit, Executor readers) {
    /** Registers the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(
                Rpcs.AUDIT_READ,
                (rpc, request) ->
                        answer(
                                rpc,
                                !request.hasCursor(),
                                rows -> new AuditSearch(rows, request).page()));
        routes.add(
                Rpcs.AUDIT_VERIFY,
                (rpc, request) ->
                        answer(rpc, !request.hasCursor(), rows -> AuditCheck.page(rows, request)));
    }

    /**
     * @param first whether this is the caller's first page, before which all queued events are
     *     flushed
     */
    private void answer(RpcRequest rpc, boolean first, Function<AuditTables, MessageLite> page) {
        if (first) {
            audit.flush();
        }
        CallReplies.send(
                rpc,
                log.syncRead()
                        .thenApplyAsync(
                                _ -> log.readCommitted(tables -> page.apply(tables.audit())),
                                readers));
    }
}
