package org.keelfs.metadata.join;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.security.MessageDigest;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.crypto.BackupKey;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.transaction.RevokeTransaction;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.CertificateStatus;
import org.keelfs.wire.proto.MetadataProto.CertificatesReply;
import org.keelfs.wire.proto.MetadataProto.InviteReply;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.RecordCertificatesReply;
import org.keelfs.wire.proto.MetadataProto.RecordCertificatesRequest;
import org.keelfs.wire.proto.MetadataProto.RenewCertificateReply;
import org.keelfs.wire.proto.MetadataProto.RenewCertificateRequest;
import org.keelfs.wire.proto.MetadataProto.RevokeReply;
import org.keelfs.wire.proto.MetadataProto.RevokeRequest;
import org.keelfs.wire.proto.MetadataProto.SingleMetadataReply;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the calls that create invitations and that renew, record, list and revoke certificates.
 * Confined to the service's executor.
 */
public final class CertificateService {
    private static final Logger LOG = LoggerFactory.getLogger(CertificateService.class);

    private static final int PROOF_BYTES = 32;

    /** Two days: for hosts that are installed over a weekend. */
    private static final int MINUTES_MAX = 2 * 24 * 60;

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final Sessions sessions;
    private final LeaseDriver leases;
    private final Executor signing;
    private final IssuedCertificates issued;
    private final MetadataGroup group;
    private final Consumer<Map<String, Long>> refuse;

    /**
     * @param signing runs tasks that use the CA key and write files
     * @param refuse closes the connections of revoked certificates; receives all revocations each
     *     time
     */
    public CertificateService(
            ServiceContext context,
            Sessions sessions,
            LeaseDriver leases,
            Executor signing,
            IssuedCertificates issued,
            MetadataGroup group,
            Consumer<Map<String, Long>> refuse) {
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.sessions = sessions;
        this.leases = leases;
        this.signing = signing;
        this.issued = issued;
        this.group = group;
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

    /** Records the certificates that are new in the CA directory. */
    public CompletableFuture<Void> recordNew() {
        return CompletableFuture.runAsync(
                () -> {
                    try {
                        issued.recordDirectory();
                    } catch (IOException e) {
                        throw new RpcException(RpcStatus.FAILED, e.toString());
                    }
                },
                signing);
    }

    /** Registers the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.INVITE, this::invite);
        routes.add(
                Rpcs.SINGLE_METADATA,
                (rpc, request) ->
                        CallReplies.send(
                                rpc,
                                log.submitSynced(new SingleMetadataTransaction(request.getChosen()))
                                        .thenApplyAsync(
                                                _ -> SingleMetadataReply.getDefaultInstance(),
                                                executor)));
        routes.add(
                Rpcs.RENEW_CERTIFICATE,
                (rpc, request) -> offExecutor(rpc, () -> renew(rpc, request)));
        routes.add(
                Rpcs.RECORD_CERTIFICATES,
                (rpc, request) -> offExecutor(rpc, () -> record(rpc, request)));
        routes.add(
                Rpcs.REVOKE,
                (rpc, request) ->
                        offExecutor(
                                rpc,
                                () -> {
                                    issued.recordDirectory();
                                    executor.execute(() -> revoke(rpc, request));
                                }));
        routes.add(
                Rpcs.CERTIFICATES,
                (rpc, request) -> offExecutor(rpc, () -> list(rpc, request.getAfter())));
    }

    /** The part of a call that reads files or waits. */
    private interface SlowPart {
        void run() throws IOException;
    }

    private void offExecutor(RpcRequest rpc, SlowPart part) {
        signing.execute(
                () -> {
                    try {
                        part.run();
                    } catch (IOException e) {
                        rpc.fail(RpcStatus.FAILED, e.toString());
                    } catch (RuntimeException e) {
                        CallReplies.fail(rpc, e);
                    }
                });
    }

    /** Creates an invitation. It becomes invalid if the inviter's certificate is revoked. */
    private void invite(RpcRequest rpc, InviteRequest request) {
        List<MetadataMember> members = group.view().getMembersList();
        List<MetadataMember> open =
                members.stream().filter(each -> each.getJoinPort() != 0).toList();
        if (open.isEmpty()) {
            throw new RpcException(RpcStatus.REFUSED, "this server has no join-port");
        }
        if (request.getMetadata() && members.stream().anyMatch(each -> each.getRaftPort() == 0)) {
            throw new RpcException(
                    RpcStatus.REFUSED,
                    "this server has no raft-port: set one, and restart the server");
        }
        if (request.getMetadata()
                && members.stream().anyMatch(each -> each.getHost().matches("[0.:]+"))) {
            throw new RpcException(
                    RpcStatus.REFUSED,
                    "this server listens on all addresses: set its host to one of them, and restart the server");
        }
        if (request.getMetadata()
                && log.read(tables -> tables.authority().backupKey()) instanceof byte[] key
                && !MessageDigest.isEqual(
                        new BackupKey(key).proof(), request.getBackupKeyProof().toByteArray())) {
            throw new RpcException(
                    RpcStatus.REFUSED,
                    "an invitation for a metadata server needs the backup key "
                            + new BackupKey(key).id()
                            + ": name its file with --key-file");
        }
        var reply = InviteReply.newBuilder();
        if (request.getProof().size() != PROOF_BYTES
                || request.getMinutes() < 1
                || request.getMinutes() > MINUTES_MAX) {
            reply.setErrno(Errno.EINVAL.number())
                    .setMessage("an invitation is good for 1 to " + MINUTES_MAX + " minutes");
            rpc.reply(reply.build());
            return;
        }
        if (request.hasRights()) {
            var _ = JoinService.privilegesOf(request);
        }
        var command =
                InviteTransaction.of(request, rpc.peer().identity(), clock.wallNs() / 1_000_000);
        var invited =
                log.submitSynced(command)
                        .thenApplyAsync(_ -> reply.addAllMembers(open).build(), executor);
        CallReplies.send(rpc, CallReplies.orRefusal(Rpcs.INVITE, invited));
    }

    private void renew(RpcRequest rpc, RenewCertificateRequest request) {
        var reply = RenewCertificateReply.newBuilder();
        try {
            byte[] old = request.getCertificate().toByteArray();
            reply.setCertificate(ByteString.copyFrom(issued.renew(rpc.peer().identity(), old)));
        } catch (IOException e) {
            reply.setRefused(String.valueOf(e.getMessage()));
        }
        rpc.reply(reply.build());
    }

    private void record(RpcRequest rpc, RecordCertificatesRequest request) throws IOException {
        List<X509Certificate> certificates = new ArrayList<>();
        for (ByteString each : request.getCertificatesList()) {
            certificates.add(IssuedCertificates.decoded(each.toByteArray()));
            var _ = issued.authorityOrThrow().holderOf(certificates.getLast());
        }
        issued.record(certificates);
        rpc.reply(RecordCertificatesReply.getDefaultInstance());
    }

    private KnownCertificates known(Tables tables) {
        return new KnownCertificates(tables, sessions.holders());
    }

    private void list(RpcRequest rpc, String after) throws IOException {
        issued.recordDirectory();
        List<CertificateStatus> page = issued.read(tables -> known(tables).after(after));
        rpc.reply(CertificatesReply.newBuilder().addAllCertificates(page).build());
    }

    /** The revocation that an administrator asks for. Throws when it is refused. */
    private RevokeTransaction revocation(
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
        List<MetadataMember> members = group.view().getMembersList();
        boolean member = members.stream().anyMatch(each -> each.getName().equals(name));
        if (member && members.size() > 1) {
            throw new FsException(
                    Errno.EBUSY,
                    "%s is a metadata server; first run `keelfs metadata remove %s`"
                            .formatted(name, name));
        }
        if (member && !request.getForce()) {
            throw new FsException(
                    Errno.EBUSY,
                    "all storage nodes would refuse the metadata server until it has a new"
                            + " certificate; --force revokes it all the same");
        }
        // The issuer's clock may have been ahead. A certificate that is valid now is covered.
        long nowMs = clock.wallNs() / 1_000_000;
        long latestMs = nowMs + PeerIdentity.BACKDATED.toMillis();
        return new RevokeTransaction(name, Math.clamp(last.getIssuedMs(), nowMs, latestMs));
    }

    /**
     * Returns the subject hashes that a name may have, because a disconnected session knows only
     * this hash of its holder.
     */
    private static Set<ByteString> subjectsOf(Tables tables, String name) {
        var accounts = new HashSet<>(Set.of(""));
        if (tables.authority().certificate(name) instanceof CertificateRow row) {
            accounts.add(row.account());
        }
        if (tables.users().host(name) instanceof HostRow host) {
            accounts.add(host.account());
        }
        for (UserRow user : tables.users().usersAfter("", Integer.MAX_VALUE)) {
            if (PeerIdentity.nameOfUser(user.name()).equals(name)) {
                accounts.add(user.account());
            }
        }
        var subjects = new HashSet<ByteString>();
        for (Role role : Role.values()) {
            for (String account : accounts) {
                subjects.add(ByteString.fromHex(PeerIdentity.subjectOf(role, name, account)));
            }
        }
        return subjects;
    }

    private void revoke(RpcRequest rpc, RevokeRequest request) {
        String name = request.getName();
        String caller = rpc.peer().commonName();
        var revoked =
                CompletableFuture.supplyAsync(
                                () ->
                                        log.read(
                                                tables ->
                                                        revocation(request, caller, known(tables))),
                                executor)
                        .thenComposeAsync(command -> log.submitSynced(command), executor)
                        .thenApplyAsync(
                                rows -> {
                                    LOG.warn("'{}' revokes the certificates of '{}'", caller, name);
                                    sessions.named(
                                                    name,
                                                    log.read(tables -> subjectsOf(tables, name)))
                                            .forEach(
                                                    id ->
                                                            leases.evictNow(
                                                                    id,
                                                                    "its certificate is revoked"));
                                    refuse(rows);
                                    return RevokeReply.getDefaultInstance();
                                },
                                executor);
        CallReplies.send(rpc, CallReplies.orRefusal(Rpcs.REVOKE, revoked));
    }
}
