package org.keelfs.metadata.join;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.namespace.NodeRow;
import org.keelfs.namespace.Tables;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.CertificateStatus;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The certificates that this server knows at one moment. The authority's directory has most of
 * them. A certificate that was issued elsewhere is known by its node, its session or its
 * revocation. Immutable; the methods read files.
 */
final class KnownCertificates {
    private static final Logger LOG = LoggerFactory.getLogger(KnownCertificates.class);

    private final Map<String, CertificateStatus> inUse = new TreeMap<>();
    private final Map<String, Long> revokedUntilMs = new TreeMap<>();
    private final @Nullable CertificateAuthority authority;

    /**
     * @param connected holders of the certificates of sessions
     * @param authority null: this server has none
     */
    KnownCertificates(
            Tables tables, List<PeerIdentity> connected, @Nullable CertificateAuthority authority) {
        this.authority = authority;
        tables.revocations().forEach(row -> revokedUntilMs.put(row.name(), row.untilMs()));
        for (NodeRow node : tables.nodes()) {
            inUse.put(node.name(), status(node.name(), Role.NODE, 0));
        }
        for (PeerIdentity holder : connected) {
            String name = holder.commonName();
            inUse.put(name, status(name, holder.role(), holder.issuedMs()));
        }
    }

    private static CertificateStatus status(String name, Role role, long issuedMs) {
        return CertificateStatus.newBuilder()
                .setName(name)
                .setRole(role.name().toLowerCase(Locale.ROOT))
                .setIssuedMs(issuedMs)
                .build();
    }

    /** The next certificates after a name, as many as one answer takes. */
    List<CertificateStatus> after(String name) {
        var names = new TreeSet<>(inUse.keySet());
        names.addAll(revokedUntilMs.keySet());
        try {
            names.addAll(authority == null ? List.of() : authority.issuedNames());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return names.tailSet(name, false).stream()
                .limit(MessageLimits.CERTIFICATES_SHOWN_MAX)
                .map(this::describe)
                .toList();
    }

    boolean has(String name) {
        return inUse.containsKey(name)
                || revokedUntilMs.containsKey(name)
                || (authority != null && authority.isIssued(name));
    }

    /** All that is known about the last certificate of a name; at least the name. */
    CertificateStatus describe(String name) {
        var status = inUse.getOrDefault(name, CertificateStatus.getDefaultInstance()).toBuilder();
        try {
            X509Certificate last = authority == null ? null : authority.issued(name);
            if (authority != null && last != null) {
                PeerIdentity holder = authority.holderOf(last);
                status.mergeFrom(status(name, holder.role(), holder.issuedMs()))
                        .setUntilMs(last.getNotAfter().getTime());
            }
        } catch (IOException e) {
            // One bad file must prevent neither the list nor a revocation.
            LOG.warn("The certificate of '{}' cannot be read: {}", name, e.toString());
        }
        Long untilMs = revokedUntilMs.get(name);
        return status.setName(name)
                .setRevoked(untilMs != null && status.getIssuedMs() <= untilMs)
                .build();
    }
}
