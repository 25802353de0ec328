package org.keelfs.metadata.join;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.security.MessageDigest;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.keelfs.base.Clock;
import org.keelfs.base.FsException;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.users.Accounts;
import org.keelfs.metadata.users.ChangeUsersTransaction;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.report.MembersReport;
import org.keelfs.rpc.RpcException;
import org.keelfs.schema.Counter;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.InvitationRow;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.ServerSecrets;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Issues certificates to hosts that were invited, during one term. Thread-safe. */
public final class JoinService {
    private static final Logger LOG = LoggerFactory.getLogger(JoinService.class);

    /** Throttled, because anybody can cause a refusal. */
    private static final ThrottledLog LIMITED = new ThrottledLog(LOG::warn);

    /** The longest name of a host. Its certificates have longer names. */
    private static final int HOST_CHARS_MAX = 48;

    /** A host whose reply was lost may repeat its request for this long. */
    private static final long REPEAT_MS = TimeUnit.MINUTES.toMillis(10);

    private static final String UNKNOWN =
            "this token was used, or its time is over; `keelfs %s invite` prints another";

    private final IssuedCertificates issued;
    private final BooleanSupplier ready;
    private final Predicate<PeerIdentity> revoked;
    private final Clock clock;
    private final ServerSecrets alerts;

    /**
     * @param ready whether the database is known not to be an outdated copy; runs on the service's
     *     executor
     * @param revoked whether the certificate of this holder is revoked
     * @param alerts the settings for new metadata servers
     */
    public JoinService(
            IssuedCertificates issued,
            BooleanSupplier ready,
            Predicate<PeerIdentity> revoked,
            Clock clock,
            ServerSecrets alerts) {
        this.issued = issued;
        this.ready = ready;
        this.revoked = revoked;
        this.clock = clock;
        this.alerts = alerts;
    }

    /**
     * Issues the certificates that a host requests, one host at a time. No certificate is sent
     * before its name and the use of the token are committed. A host that is refused may try again
     * with the same token.
     *
     * @param from address of the host, for the log
     * @param members the metadata servers
     */
    synchronized JoinReply join(JoinRequest request, String from, List<MetadataMember> members) {
        try {
            return issued.read(_ -> ready.getAsBoolean()) ? admit(request, from, members) : retry();
        } catch (IOException e) {
            String why = String.valueOf(e.getMessage());
            LIMITED.say(List.of(from, why), from + " may not join: " + why);
            return JoinReply.newBuilder().setRefused(why).build();
        } catch (RpcException | FsException e) {
            LIMITED.say(List.of(from), from + " has to ask again: " + e.getMessage());
            return retry();
        }
    }

    private static JoinReply retry() {
        return JoinReply.newBuilder().setRetry(true).build();
    }

    private JoinReply admit(JoinRequest request, String from, List<MetadataMember> members)
            throws IOException {
        byte[] id = IssuedCertificates.sha256(request.getProof().toByteArray());
        byte[] requestHash = IssuedCertificates.sha256(request.toByteArray());
        InvitationRow row = issued.read(tables -> tables.authority().invitation(id));
        long nowMs = clock.wallNs() / 1_000_000;
        if (row == null
                || row.expiresMs() <= nowMs
                || revoked.test(
                        new PeerIdentity(
                                Role.ADMIN, row.inviter(), "", row.inviterIssuedMs(), Set.of()))) {
            throw new IOException(UNKNOWN.formatted(request.getMirror() ? "mirror" : "cluster"));
        }
        InviteRequest invitation = InviteRequest.parseFrom(row.request());
        if (!row.isOpen()) {
            // Only the first caller knows this request: it has the signatures of the caller's keys.
            if (!MessageDigest.isEqual(row.usedBy(), requestHash)) {
                throw new IOException(
                        UNKNOWN.formatted(request.getMirror() ? "mirror" : "cluster"));
            }
            issued.commitRead();
            return withSecrets(JoinReply.parseFrom(row.reply()), invitation);
        }
        boolean needed = invitation.getMetadata() && needsServer(members, nowMs);
        JoinRequest wanted =
                request.getMetadataIfNeeded() && !needed
                        ? request.toBuilder().clearMetadataKey().clearAdminKey().build()
                        : request;
        requireAllowed(wanted, invitation, needed);
        issued.recordDirectory();
        var batch = new Batch(issued.authorityOrThrow());
        JoinReply reply = batch.sign(wanted, invitation);
        var used =
                new InvitationRow(
                        id,
                        row.request(),
                        row.inviter(),
                        row.inviterIssuedMs(),
                        nowMs + REPEAT_MS,
                        requestHash,
                        reply.toByteArray());
        var command =
                new AdmitTransaction(
                        used,
                        IssuedCertificates.rowsOf(batch.fresh),
                        IssuedCertificates.rowsOf(batch.renewed),
                        batch.hosts);
        issued.commit(command);
        command.issued().forEach(each -> LOG.info("{} joins as {}", from, each.name()));
        command.renewed().forEach(each -> LOG.info("{} joins again as {}", from, each.name()));
        batch.keepCopies();
        return withSecrets(reply, invitation);
    }

    /**
     * Whether the cluster lacks a metadata server. The servers that were admitted in the last
     * minutes count although they may not be members yet, because many hosts may join at once.
     */
    private boolean needsServer(List<MetadataMember> members, long nowMs) throws IOException {
        var servers = new HashSet<String>();
        members.forEach(each -> servers.add(each.getName()));
        for (InvitationRow row : issued.read(tables -> tables.authority().invitations())) {
            ByteString server = JoinReply.parseFrom(row.reply()).getMetadataCertificate();
            if (!server.isEmpty() && row.expiresMs() > nowMs) {
                PeerIdentity holder =
                        issued.holderOf(IssuedCertificates.decoded(server.toByteArray()));
                if (!revoked.test(holder)) {
                    servers.add(holder.commonName());
                }
            }
        }
        return servers.size() < MembersReport.ENOUGH
                && issued.read(tables -> tables.counter(Counter.SINGLE_METADATA) == 0);
    }

    /** The certificates of a reply decide which secrets go with them. */
    private JoinReply withSecrets(JoinReply certificates, InviteRequest invitation)
            throws IOException {
        var reply = certificates.toBuilder();
        if (!reply.getClientCertificate().isEmpty()) {
            reply.setVolume(invitation.getVolumes(0)).setPassword(invitation.getPassword());
        }
        if (!reply.getMetadataCertificate().isEmpty()) {
            ByteString key = ByteString.copyFrom(issued.authorityOrThrow().exportKey());
            ByteString backupKey =
                    issued.read(
                            tables ->
                                    tables.authority().backupKey() instanceof byte[] text
                                            ? ByteString.copyFrom(text)
                                            : ByteString.EMPTY);
            reply.setSecrets(alerts.toBuilder().setAuthorityKey(key).setBackupKey(backupKey))
                    .setPassword(invitation.getPassword());
        }
        return reply.build();
    }

    private void requireAllowed(JoinRequest request, InviteRequest invitation, boolean needsServer)
            throws IOException {
        String hostname = request.getHostname();
        if (hostname.length() > HOST_CHARS_MAX || !hostname.matches("[A-Za-z0-9][A-Za-z0-9-]*")) {
            throw new IOException("a host has a name of letters, digits and dashes");
        }
        if (request.getMirror() == invitation.getMirrorAccount().isEmpty()) {
            throw new IOException(
                    request.getMirror()
                            ? "this token is not for a mirror; `keelfs mirror invite` prints one"
                            : "this token is for `keelfs mirror add`");
        }
        boolean server = !request.getMetadataKey().isEmpty();
        if (!request.getAdminKey().isEmpty() && !server) {
            throw new IOException("only the host of a new metadata server gets an administrator");
        }
        boolean allowsServer =
                invitation.getMetadataIfNeeded() ? needsServer : invitation.getMetadata();
        require(!server || allowsServer, "metadata servers", "--metadata");
        boolean nodes = request.getNodeKeysCount() > 0;
        boolean client = !request.getClientKey().isEmpty();
        for (ByteString expired : request.getExpiredList()) {
            PeerIdentity holder =
                    issued.holderOf(IssuedCertificates.decoded(expired.toByteArray()));
            if (revoked.test(holder)) {
                throw new IOException(
                        "the certificate of '" + holder.commonName() + "' is revoked");
            }
            switch (holder.role()) {
                case NODE -> nodes = true;
                case CLIENT -> client = true;
                case PERSON -> throw new IOException("a user runs `keelfs login`");
                case METADATA, ADMIN ->
                        throw new IOException(
                                "no token renews '%s'; run `keelfs cluster create` again on its host"
                                        .formatted(holder.commonName()));
            }
        }
        require(!nodes || invitation.getNodes(), "storage nodes", "--node");
        require(!client || invitation.getVolumesCount() > 0, "clients", "--client");
    }

    private static void require(boolean allowed, String what, String option) throws IOException {
        if (!allowed) {
            throw new IOException(
                    "this token is not for %s; `keelfs cluster invite %s` prints one"
                            .formatted(what, option));
        }
    }

    /** The permissions of an invited client. Throws EINVAL unless they are usable. */
    static SessionPrivileges privilegesOf(InviteRequest invitation) {
        SessionPrivileges privileges = PrivilegesCodec.decode(invitation.getRights());
        return ChangeUsersTransaction.hostPrivileges(
                privileges.role(), privileges.uids(), privileges.gids());
    }

    /** The certificates of one host. */
    private final class Batch {
        private final CertificateAuthority authority;
        private final List<X509Certificate> fresh = new ArrayList<>();
        private final List<X509Certificate> renewed = new ArrayList<>();
        private final Set<String> names = new HashSet<>();
        private final List<HostRow> hosts = new ArrayList<>();

        Batch(CertificateAuthority authority) {
            this.authority = authority;
        }

        JoinReply sign(JoinRequest request, InviteRequest invitation) throws IOException {
            var reply =
                    JoinReply.newBuilder()
                            .setAuthority(IssuedCertificates.encoded(authority.certificate()));
            for (ByteString expired : request.getExpiredList()) {
                renewed.add(issued.signRenewal(IssuedCertificates.decoded(expired.toByteArray())));
                reply.addRenewed(IssuedCertificates.encoded(renewed.getLast()));
            }
            String host = request.getHostname();
            for (ByteString key : request.getNodeKeysList()) {
                reply.addNodeCertificates(certify(host + "-node", Role.NODE, key));
            }
            if (!request.getClientKey().isEmpty()) {
                reply.setClientCertificate(certifyClient(host, invitation, request.getClientKey()));
            }
            if (!request.getMetadataKey().isEmpty()) {
                reply.setMetadataCertificate(
                        certify("metadata", Role.METADATA, request.getMetadataKey()));
            }
            if (!request.getAdminKey().isEmpty()) {
                reply.setAdminCertificate(
                        certify(host + "-admin", Role.ADMIN, request.getAdminKey()));
            }
            return reply.build();
        }

        /**
         * Issues a client certificate. That of an unprivileged host names its row, so that losing
         * the row does not grant any permission.
         */
        private ByteString certifyClient(String host, InviteRequest invitation, ByteString key)
                throws IOException {
            String account = invitation.getMirrorAccount();
            String name = freeName(host + (account.isEmpty() ? "-client" : "-mirror"));
            if (!account.isEmpty()) {
                hosts.add(new HostRow(name, account, SessionPrivileges.ROOT));
            } else if (invitation.hasRights()) {
                account = Accounts.randomAccount();
                hosts.add(new HostRow(name, account, privilegesOf(invitation)));
            }
            var holder =
                    new PeerIdentity(
                            Role.CLIENT,
                            name,
                            "",
                            clock.wallNs() / 1_000_000,
                            new TreeSet<>(invitation.getVolumesList()),
                            account);
            return kept(authority.certify(holder, key.toByteArray()));
        }

        private ByteString certify(String base, Role role, ByteString key) throws IOException {
            return kept(authority.certify(freeName(base), role, List.of(), key.toByteArray()));
        }

        private ByteString kept(X509Certificate certificate) throws IOException {
            fresh.add(certificate);
            return IssuedCertificates.encoded(certificate);
        }

        private String freeName(String base) {
            String name;
            do {
                name = authority.freeName(base, names::contains);
                names.add(name);
            } while (isKnown(name));
            return name;
        }

        private boolean isKnown(String name) {
            return issued.read(tables -> new KnownCertificates(tables, List.of()).has(name));
        }

        /**
         * Saves the new certificates as files, from which a restored database learns the names
         * again.
         */
        void keepCopies() {
            try {
                for (X509Certificate each :
                        Stream.concat(fresh.stream(), renewed.stream()).toList()) {
                    authority.keep(each);
                }
            } catch (IOException e) {
                LOG.warn("No copy of a new certificate is kept: {}", e.toString());
            }
        }
    }
}
