package org.keelfs.metadata.join;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.security.cert.CertificateEncodingException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.ThrottledLog;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.InviteReply;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Invites hosts, and issues certificates to those that were invited. Thread-safe. */
public final class JoinService {
    private static final Logger LOG = LoggerFactory.getLogger(JoinService.class);

    /** Anybody can cause a refusal. */
    private static final ThrottledLog LIMITED = new ThrottledLog(LOG::warn);

    private static final int PROOF_BYTES = 32;

    /** Two days: for hosts that are installed over a weekend. */
    private static final int MINUTES_MAX = 2 * 24 * 60;

    /** The longest name of a host. Its certificates have longer names. */
    private static final int HOST_CHARS_MAX = 48;

    private final Invitations invitations = new Invitations();
    private final CertificateAuthority authority;
    private final Supplier<Set<String>> nodeNames;
    private final Predicate<PeerIdentity> revoked;
    private final Clock clock;
    private final int metadataPort;

    /**
     * @param nodeNames names of all storage nodes on record; may wait
     * @param revoked whether the certificate of this holder is revoked
     * @param metadataPort for hosts that have joined
     */
    public JoinService(
            CertificateAuthority authority,
            Supplier<Set<String>> nodeNames,
            Predicate<PeerIdentity> revoked,
            Clock clock,
            int metadataPort) {
        this.authority = authority;
        this.nodeNames = nodeNames;
        this.revoked = revoked;
        this.clock = clock;
        this.metadataPort = metadataPort;
    }

    /**
     * Opens an invitation. It ends when the certificate of the inviter is revoked.
     *
     * @param port at which the host can join
     */
    InviteReply invite(InviteRequest request, PeerIdentity inviter, int port) {
        var reply = InviteReply.newBuilder();
        boolean usable =
                request.getProof().size() == PROOF_BYTES
                        && request.getMinutes() >= 1
                        && request.getMinutes() <= MINUTES_MAX
                        && request.getPassword().size() <= MessageLimits.INVITED_PASSWORD_BYTES_MAX
                        && request.getVolumesCount() <= MessageLimits.CLIENT_VOLUMES_MAX;
        if (!usable) {
            reply.setErrno(Errno.EINVAL.number())
                    .setMessage("an invitation is good for 1 to " + MINUTES_MAX + " minutes");
        } else if (!invitations.add(request, inviter, clock.nanoTime())) {
            reply.setErrno(Errno.EAGAIN.number())
                    .setMessage(Invitations.OPEN_MAX + " invitations are open already");
        } else {
            reply.setPort(port);
        }
        return reply.build();
    }

    /**
     * Issues the certificates that a host asks for. One host at a time, because names must differ.
     * A host that is refused may try again with the same token.
     *
     * @param from address of the host, for the log
     */
    synchronized JoinReply join(JoinRequest request, String from) {
        var open = invitations.find(request.getProof(), clock.nanoTime());
        if (open == null || revoked.test(open.inviter())) {
            return refused(
                    from,
                    "this token was used, or its time is over; `keelfs cluster invite` prints another");
        }
        InviteRequest invitation = open.request();
        String hostname = request.getHostname();
        if (hostname.length() > HOST_CHARS_MAX || !hostname.matches("[A-Za-z0-9][A-Za-z0-9-]*")) {
            return refused(from, "a host has a name of letters, digits and dashes");
        }
        if (request.getNodeKeysCount() > MessageLimits.JOINING_NODES_MAX) {
            return refused(
                    from, "a host has at most " + MessageLimits.JOINING_NODES_MAX + " nodes");
        }
        try {
            requireAllowed(request, invitation);
            JoinReply reply = issue(request, invitation, from);
            invitations.use(request.getProof());
            return reply;
        } catch (IOException | CertificateEncodingException e) {
            return refused(from, String.valueOf(e.getMessage()));
        }
    }

    private void requireAllowed(JoinRequest request, InviteRequest invitation) throws IOException {
        Set<Role> wanted = EnumSet.noneOf(Role.class);
        if (request.getNodeKeysCount() > 0) {
            wanted.add(Role.NODE);
        }
        if (!request.getClientKey().isEmpty()) {
            wanted.add(Role.CLIENT);
        }
        for (ByteString expired : request.getExpiredList()) {
            PeerIdentity holder = authority.holderOf(decoded(expired.toByteArray()));
            if (revoked.test(holder)) {
                throw new IOException(
                        "the certificate of '" + holder.commonName() + "' is revoked");
            }
            wanted.add(holder.role());
        }
        for (Role role : wanted) {
            boolean allowed =
                    switch (role) {
                        case NODE -> invitation.getNodes();
                        case CLIENT -> invitation.getVolumesCount() > 0;
                        case METADATA, ADMIN ->
                                throw new IOException("tokens are for storage nodes and clients");
                    };
            if (!allowed) {
                throw new IOException(
                        "this token is for %s only; `keelfs cluster invite` takes --node, --client or both"
                                .formatted(role == Role.NODE ? "clients" : "storage nodes"));
            }
        }
    }

    /**
     * Renews a certificate of the caller.
     *
     * @param certificate DER, as is the result
     */
    public synchronized byte[] renew(PeerIdentity caller, byte[] certificate) throws IOException {
        X509Certificate old = decoded(certificate);
        if (!authority.holderOf(old).subject().equals(caller.subject())) {
            throw new IOException("this certificate has another holder");
        }
        try {
            return authority.renew(old).getEncoded();
        } catch (CertificateEncodingException e) {
            throw new IOException("a new certificate has no encoding", e);
        }
    }

    CertificateAuthority authority() {
        return authority;
    }

    private static X509Certificate decoded(byte[] certificate) throws IOException {
        try {
            return TlsIdentity.certificateOf(certificate);
        } catch (CertificateException e) {
            throw new IOException("a certificate is garbled", e);
        }
    }

    private static JoinReply refused(String from, String why) {
        LIMITED.say(List.of(from, why), from + " may not join: " + why);
        return JoinReply.newBuilder().setRefused(why).build();
    }

    private JoinReply issue(JoinRequest request, InviteRequest invitation, String from)
            throws IOException, CertificateEncodingException {
        var reply =
                JoinReply.newBuilder()
                        .setAuthority(encoded(authority.certificate()))
                        .setMetadataPort(metadataPort);
        for (ByteString expired : request.getExpiredList()) {
            X509Certificate fresh = authority.renew(decoded(expired.toByteArray()));
            reply.addRenewed(encoded(fresh));
            LOG.info("{} joins again as {}", from, authority.holderOf(fresh).commonName());
        }
        Set<String> taken = nodeNames.get();
        for (ByteString key : request.getNodeKeysList()) {
            String name = authority.freeName(request.getHostname() + "-node", taken);
            reply.addNodeCertificates(
                    encoded(authority.issue(name, Role.NODE, List.of(), key.toByteArray())));
            LOG.info("{} joins with the storage node {}", from, name);
        }
        if (!request.getClientKey().isEmpty()) {
            String name = authority.freeName(request.getHostname() + "-client", taken);
            reply.setClientCertificate(
                            encoded(
                                    authority.issue(
                                            name,
                                            Role.CLIENT,
                                            invitation.getVolumesList(),
                                            request.getClientKey().toByteArray())))
                    .setVolume(invitation.getVolumes(0))
                    .setPassword(invitation.getPassword());
            LOG.info("{} joins as the client {}", from, name);
        }
        return reply.build();
    }

    private static ByteString encoded(X509Certificate certificate)
            throws CertificateEncodingException {
        return ByteString.copyFrom(certificate.getEncoded());
    }
}
