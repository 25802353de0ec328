package org.keelfs.metadata.join;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.metadata.command.RevokeCommand;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.namespace.RevocationRow;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.CertificateStatus;
import org.keelfs.wire.proto.MetadataProto.CertificatesReply;
import org.keelfs.wire.proto.MetadataProto.CertificatesRequest;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.RenewCertificateReply;
import org.keelfs.wire.proto.MetadataProto.RenewCertificateRequest;
import org.keelfs.wire.proto.MetadataProto.RevokeReply;
import org.keelfs.wire.proto.MetadataProto.RevokeRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Answers calls about certificates. Confined to the service's executor. */
public final class CertificateService {
    private static final Logger LOG = LoggerFactory.getLogger(CertificateService.class);

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final Sessions sessions;
    private final LeaseDriver leases;
    private final Executor signing;
    private final @Nullable JoinService joins;
    private final int joinPort;
    private final Consumer<Map<String, Long>> refuse;

    /**
     * @param signing runs tasks that use the authority's key and write files
     * @param joins null: this server has no authority
     * @param joinPort 0: no host can join here
     * @param refuse ends connections of revoked certificates; gets all of them each time
     */
    public CertificateService(
            ServiceContext context,
            Sessions sessions,
            LeaseDriver leases,
            Executor signing,
            @Nullable JoinService joins,
            int joinPort,
            Consumer<Map<String, Long>> refuse) {
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.sessions = sessions;
        this.leases = leases;
        this.signing = signing;
        this.joins = joins;
        this.joinPort = joinPort;
        this.refuse = refuse;
        refuseRevoked();
    }

    /** Puts the revocations of the tables into effect. */
    public void refuseRevoked() {
        refuse(log.read(tables -> tables.revocations()));
    }

    private void refuse(List<RevocationRow> rows) {
        refuse.accept(
                rows.stream()
                        .collect(Collectors.toMap(RevocationRow::name, RevocationRow::untilMs)));
    }

    /** Adds the calls that this service answers. */
    public void addTo(RpcRoutes routes) {
        routes.add(RpcMethod.INVITE, InviteRequest.parser(), this::invite);
        routes.add(
                RpcMethod.RENEW_CERTIFICATE,
                RenewCertificateRequest.parser(),
                (rpc, request) -> signing.execute(() -> renew(rpc, request)));
        routes.add(RpcMethod.REVOKE, RevokeRequest.parser(), this::revoke);
        routes.add(
                RpcMethod.CERTIFICATES,
                CertificatesRequest.parser(),
                (rpc, request) -> list(rpc, request.getAfter()));
    }

    private void invite(RpcRequest rpc, InviteRequest request) {
        if (joins == null || joinPort == 0) {
            throw new RpcException(RpcStatus.REFUSED, "this server has no join-port");
        }
        rpc.reply(joins.invite(request, rpc.peer().identity(), joinPort));
    }

    private void renew(RpcRequest rpc, RenewCertificateRequest request) {
        var reply = RenewCertificateReply.newBuilder();
        if (joins == null) {
            reply.setRefused("the metadata server has no authority: issue certificates by hand");
        } else {
            try {
                byte[] old = request.getCertificate().toByteArray();
                reply.setCertificate(ByteString.copyFrom(joins.renew(rpc.peer().identity(), old)));
            } catch (IOException e) {
                reply.setRefused(String.valueOf(e.getMessage()));
            }
        }
        rpc.reply(reply.build());
    }

    private KnownCertificates known() {
        var authority = joins == null ? null : joins.authority();
        return log.read(tables -> new KnownCertificates(tables, sessions.holders(), authority));
    }

    private void list(RpcRequest rpc, String after) {
        KnownCertificates known = known();
        signing.execute(
                () -> {
                    try {
                        var reply = CertificatesReply.newBuilder();
                        rpc.reply(reply.addAllCertificates(known.after(after)).build());
                    } catch (UncheckedIOException e) {
                        rpc.fail(RpcStatus.FAILED, "cannot list certificates: " + e.getCause());
                    }
                });
    }

    /** The revocation that an administrator asks for. Throws when it is refused. Reads files. */
    private RevokeCommand revocation(
            RevokeRequest request, String caller, KnownCertificates known) {
        String name = request.getName();
        boolean usable =
                !name.isEmpty()
                        && name.length() <= MessageLimits.CERTIFICATE_NAME_MAX
                        && name.chars().allMatch(c -> c > ' ' && c < 127);
        if (!usable) {
            throw new FsException(Errno.EINVAL, "no certificate can have this name");
        }
        if (name.equals(caller)) {
            throw new FsException(Errno.EINVAL, "this is the certificate that you use");
        }
        if (!request.getForce() && !known.has(name)) {
            throw new FsException(
                    Errno.ENOENT,
                    "no certificate has the name '%s'; `keelfs cluster certificates` lists them"
                            .formatted(name));
        }
        CertificateStatus last = known.describe(name);
        if (!request.getForce() && last.getRole().equalsIgnoreCase(Role.METADATA.name())) {
            throw new FsException(
                    Errno.EBUSY,
                    "all storage nodes would refuse the metadata server until it has a new"
                            + " certificate; --force revokes it all the same");
        }
        // The issuer's clock may have been ahead. A certificate that is valid now is covered.
        long nowMs = clock.wallNs() / 1_000_000;
        long latestMs = nowMs + PeerIdentity.BACKDATED.toMillis();
        return new RevokeCommand(name, Math.clamp(last.getIssuedMs(), nowMs, latestMs));
    }

    private void revoke(RpcRequest rpc, RevokeRequest request) {
        String name = request.getName();
        KnownCertificates known = known();
        var _ =
                CompletableFuture.supplyAsync(
                                () -> revocation(request, rpc.peer().commonName(), known), signing)
                        .thenComposeAsync(command -> log.submit(command), executor)
                        .thenCompose(done -> log.sync(done.position()).thenApply(_ -> done))
                        .whenCompleteAsync(
                                (done, failure) -> {
                                    if (failure != null) {
                                        rpc.reply(refused(Futures.cause(failure)));
                                        return;
                                    }
                                    LOG.warn(
                                            "'{}' revokes the certificates of '{}'",
                                            rpc.peer().commonName(),
                                            name);
                                    sessions.named(name)
                                            .forEach(
                                                    id ->
                                                            leases.evictNow(
                                                                    id,
                                                                    "its certificate is revoked"));
                                    refuse(done.result());
                                    rpc.reply(RevokeReply.getDefaultInstance());
                                },
                                executor);
    }

    private static RevokeReply refused(Throwable failure) {
        Errno errno = failure instanceof FsException e ? e.errno() : Errno.EIO;
        return RevokeReply.newBuilder()
                .setErrno(errno.number())
                .setMessage(String.valueOf(failure.getMessage()))
                .build();
    }
}
