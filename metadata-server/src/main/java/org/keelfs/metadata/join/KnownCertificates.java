package org.keelfs.metadata.join;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.keelfs.schema.AuthorityTables;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.RevocationRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.CertificateStatus;

/**
 * The certificates that the cluster knows. Most have a row. A certificate that was issued on a host
 * without a metadata server is known by its node, its session or its revocation. Valid during one
 * read of the tables.
 */
final class KnownCertificates {
    private final Map<String, CertificateStatus> inUse = new TreeMap<>();
    private final Map<String, Long> revokedUntilMs = new TreeMap<>();
    private final AuthorityTables rows;

    /**
     * @param connected holders of the certificates of sessions
     */
    KnownCertificates(Tables tables, List<PeerIdentity> connected) {
        this.rows = tables.authority();
        tables.revocations().stream()
                .filter(row -> !row.name().startsWith(RevocationRow.OF_KEYS))
                .filter(row -> !row.name().startsWith(RevocationRow.OF_REDUCTIONS))
                .forEach(row -> revokedUntilMs.put(row.name(), row.untilMs()));
        for (NodeRow node : tables.nodes()) {
            inUse.put(node.name(), status(Role.NODE, 0));
        }
        for (PeerIdentity holder : connected) {
            inUse.put(holder.commonName(), status(holder.role(), holder.issuedMs()));
        }
    }

    private static CertificateStatus status(Role role, long issuedMs) {
        return CertificateStatus.newBuilder()
                .setRole(role.name().toLowerCase(Locale.ROOT))
                .setIssuedMs(issuedMs)
                .build();
    }

    /** The next certificates after a name, as many as fit into one reply. */
    List<CertificateStatus> after(String name) {
        var names = new TreeSet<>(inUse.keySet());
        names.addAll(revokedUntilMs.keySet());
        rows.certificatesAfter(name, MessageLimits.CERTIFICATES_SHOWN_MAX)
                .forEach(row -> names.add(row.name()));
        return names.tailSet(name, false).stream()
                .limit(MessageLimits.CERTIFICATES_SHOWN_MAX)
                .map(this::describe)
                .toList();
    }

    boolean has(String name) {
        return inUse.containsKey(name)
                || revokedUntilMs.containsKey(name)
                || rows.certificate(name) != null;
    }

    /** All that is known about the last certificate of a name; at least the name. */
    CertificateStatus describe(String name) {
        var status = inUse.getOrDefault(name, CertificateStatus.getDefaultInstance()).toBuilder();
        CertificateRow last = rows.certificate(name);
        if (last != null) {
            status.setRole(last.role()).setIssuedMs(last.issuedMs()).setUntilMs(last.untilMs());
        }
        Long untilMs = revokedUntilMs.get(name);
        return status.setName(name)
                .setRevoked(untilMs != null && status.getIssuedMs() <= untilMs)
                .build();
    }
}
