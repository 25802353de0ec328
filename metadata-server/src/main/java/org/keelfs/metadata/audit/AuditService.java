package org.keelfs.metadata.audit;

import com.google.protobuf.MessageLite;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.keelfs.audit.AuditCheck;
import org.keelfs.audit.AuditSearch;
import org.keelfs.base.Futures;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.AuditTables;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;
import org.keelfs.wire.proto.AuditProto.AuditVerifyRequest;

/**
 * Answers the calls that read and check the audit log. Thread-safe.
 *
 * @param readers runs the reads, so that commands go on meanwhile
 */
public record AuditService(MetadataLog log, AuditLog audit, Executor readers) {
    /** Adds the calls that this service answers. */
    public void addTo(RpcRoutes routes) {
        routes.add(
                RpcMethod.AUDIT_READ,
                AuditReadRequest.parser(),
                (rpc, request) ->
                        answer(
                                rpc,
                                !request.hasCursor(),
                                rows -> new AuditSearch(rows, request).page()));
        routes.add(
                RpcMethod.AUDIT_VERIFY,
                AuditVerifyRequest.parser(),
                (rpc, request) ->
                        answer(rpc, !request.hasCursor(), rows -> AuditCheck.page(rows, request)));
    }

    /**
     * @param first the first page of a caller, which gets all events up to now
     */
    private void answer(RpcRequest rpc, boolean first, Function<AuditTables, MessageLite> page) {
        if (first) {
            audit.flush();
        }
        var _ =
                log.syncRead()
                        .thenApplyAsync(
                                _ -> log.readCommitted(tables -> page.apply(tables.audit())),
                                readers)
                        .whenComplete(
                                (reply, failure) -> {
                                    if (failure == null) {
                                        rpc.reply(reply);
                                    } else if (Futures.cause(failure) instanceof RpcException e) {
                                        rpc.fail(e.status(), String.valueOf(e.getMessage()));
                                    } else {
                                        rpc.fail(
                                                RpcStatus.FAILED,
                                                "cannot read the audit log: "
                                                        + Futures.cause(failure).getMessage());
                                    }
                                });
    }
}
