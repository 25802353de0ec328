package org.keelfs.metadata.audit;

import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.List;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditTexts;
import org.keelfs.base.Errno;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.report.UsersReport;
import org.keelfs.rpc.ForwardingRequest;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;
import org.keelfs.wire.proto.AuditProto.AuditVerifyRequest;
import org.keelfs.wire.proto.ChangeProto.DiffRequest;
import org.keelfs.wire.proto.ChangeProto.WatchRequest;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.BackupRequest;
import org.keelfs.wire.proto.MetadataProto.ChangeNodeRequest;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.FsckRequest;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LookupReply;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.NodeReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.PackProto.CommitPackReply;
import org.keelfs.wire.proto.PackProto.CommitPackRequest;
import org.keelfs.wire.proto.PackProto.OpenPackRequest;
import org.keelfs.wire.proto.PackProto.PackGrant;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;

/**
 * Intercepts the calls of a term and records them in the audit log with their results. Every kind
 * of call, including one added later, is recorded unless it is {@link Rpc.Trait#ROUTINE}.
 * Thread-safe.
 */
public final class AuditedCalls {
    private final AuditLog log;
    private final Executor executor;
    private final MountEvents mounts;

    /**
     * @param executor of the services
     */
    public AuditedCalls(AuditLog log, Executor executor, Sessions sessions) {
        this.log = log;
        this.executor = executor;
        this.mounts = new MountEvents(log, sessions);
    }

    /**
     * Wraps a handler so that its calls are recorded. A call that is already wrapped is recorded
     * only once.
     */
    public RpcHandler around(RpcHandler service) {
        return rpc ->
                service.onRequest(
                        rpc.method().has(Rpc.Trait.ROUTINE) || rpc instanceof WatchedCall
                                ? rpc
                                : new WatchedCall(rpc));
    }

    /** Whether a request is only a query, or continues a command that has already been recorded. */
    private static boolean isQuiet(Message request) {
        return switch (request) {
            case RenewRequest _,
                    LookupRequest _,
                    AcquireLeaseRequest _,
                    LayoutRequest _,
                    OpenPackRequest _,
                    CommitPackRequest _ ->
                    true;
            case VolumeRequest r -> !r.hasCreate();
            case MirrorRequest r ->
                    r.hasRead()
                            || r.hasReadPolicy()
                            || r.hasReport()
                            || r.hasBegin()
                            || r.hasSettle()
                            || r.hasCommit();
            case FsckRequest r -> r.getRun() != 0;
            case DiffRequest r -> r.getAfter() != 0;
            case WatchRequest r -> r.getRing() != 0;
            case BackupRequest r -> r.getOffset() != 0;
            case ChangeNodeRequest r -> r.getWaits();
            case AuditReadRequest r -> r.hasCursor();
            case AuditVerifyRequest r -> r.hasCursor();
            default -> false;
        };
    }

    private final class WatchedCall extends ForwardingRequest {
        private volatile @Nullable Message request;

        /**
         * The session that requested a layout or an erasure-coded chunk (pack), captured when the
         * call began because the session may end before the reply. Confined to the executor.
         */
        private @Nullable Session asker;

        WatchedCall(RpcRequest rpc) {
            super(rpc);
        }

        /**
         * Decodes the request. A report that it carries is queued before the call itself, because
         * the call may end the session.
         */
        @Override
        public <M extends MessageLite> M decode(Parser<M> parser) {
            M decoded = super.decode(parser);
            request = (Message) decoded;
            switch (decoded) {
                case LayoutRequest r -> findAsker(r.getSession());
                case LookupRequest r when r.getLayout() -> findAsker(r.getSession());
                case AcquireLeaseRequest r when r.getLayout() -> findAsker(r.getSession());
                case OpenPackRequest r -> findAsker(r.getSession());
                case CommitPackRequest r -> findAsker(r.getSession());
                case RenewRequest r -> onReport(r.getSession(), r.getReport());
                case CloseSessionRequest r -> onReport(r.getSession(), r.getReport());
                default -> {}
            }
            return decoded;
        }

        private void findAsker(long session) {
            executor.execute(() -> asker = mounts.session(peer(), session));
        }

        private void onGrantLayout(long session, Layout layout) {
            executor.execute(() -> mounts.onGrantLayout(peer(), asker, session, layout));
        }

        private void onReport(long session, MountReport report) {
            if (report.getAccessesCount() > 0) {
                executor.execute(() -> mounts.onReport(peer(), session, report.getAccessesList()));
            }
        }

        @Override
        public void reply(MessageLite body, List<PayloadBuffer> payload) {
            if (request instanceof LayoutRequest wants && body instanceof LayoutReply layouts) {
                executor.execute(() -> mounts.onLayouts(peer(), asker, wants, layouts));
            } else if (request instanceof LookupRequest lookup
                    && body instanceof LookupReply found
                    && found.hasLayout()) {
                onGrantLayout(lookup.getSession(), found.getLayout());
            } else if (request instanceof AcquireLeaseRequest acquire
                    && body instanceof AcquireLeaseReply granted
                    && granted.hasLayout()) {
                onGrantLayout(acquire.getSession(), granted.getLayout());
            } else if (request instanceof OpenPackRequest open
                    && body instanceof PackGrant grant
                    && grant.getErrno() == 0) {
                executor.execute(() -> mounts.onPackOpened(peer(), asker, open));
            } else if (request instanceof CommitPackRequest commit
                    && body instanceof CommitPackReply done
                    && done.getErrno() == 0) {
                executor.execute(() -> mounts.onPacked(peer(), asker, commit));
            } else {
                note((Message) body, "");
            }
            super.reply(body, payload);
        }

        /**
         * Records refusals and failures, but not a busy server, because the caller retries such a
         * call.
         */
        @Override
        public void fail(RpcStatus status, String message) {
            if (status == RpcStatus.REFUSED || status == RpcStatus.FAILED) {
                note(null, message);
            }
            super.fail(status, message);
        }

        /**
         * Records the call. Failures are queued rather than written at once, so that a caller
         * cannot force a write for each of them.
         */
        private void note(@Nullable Message reply, String failure) {
            Message asked = request;
            boolean waits =
                    reply instanceof NodeReply node && node.getErrno() == Errno.EAGAIN.number();
            if (asked == null || isQuiet(asked) || waits) {
                return;
            }
            var event =
                    AuditEvent.newBuilder()
                            .setAction(CallTexts.action(method(), asked))
                            .setErrno(
                                    reply == null ? Errno.EPERM.number() : CallTexts.errno(reply));
            String detail = CallTexts.detail(asked);
            if (asked instanceof OpenSessionRequest open) {
                detail = "volume=" + open.getVolume() + " from=" + peer().address();
                if (reply instanceof OpenSessionReply opened && opened.getErrno() == 0) {
                    event.setSession(opened.getSession());
                    detail +=
                            " role="
                                    + CallTexts.word(
                                            PrivilegesCodec.decode(opened.getRights().getRole())
                                                    .name());
                }
            } else if (asked instanceof ChangePeopleRequest change) {
                event.setAction(CallTexts.word(change.getAction().name()));
                detail = UsersReport.describe(change);
            } else if (asked instanceof CloseSessionRequest close) {
                event.setSession(close.getSession());
                detail = "";
            }
            event.setDetail(
                    AuditTexts.text(
                            (detail + (failure.isEmpty() ? "" : " (" + failure + ")")).strip()));
            if (event.getErrno() == 0) {
                log.write(callerName(), event);
            } else {
                log.add(callerName(), event);
            }
        }
    }
}
