package org.keelfs.cli.admin;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Moves the nodes, clients and administrators of a restored host to a new CA. They need no token,
 * because the host has the CA's key. Each also gets a new key, because a copy of this host's files
 * may be what was stolen.
 */
final class LocalCertificates {
    private LocalCertificates() {}

    /**
     * Replaces the certificates in all configurations except those of metadata servers. After an
     * interruption, the next call replaces them all again.
     *
     * @param server where these processes find the restored server from now on
     */
    static void replace(ConfigFiles files, CertificateAuthority issuer, MetadataMember server)
            throws IOException {
        Set<Path> replaced = new HashSet<>();
        for (Path config : files.all()) {
            Path certificate = Path.of(ConfigFiles.setting(config, "cert"));
            if (!Files.isRegularFile(certificate)) {
                continue;
            }
            X509Certificate old = TlsIdentity.readCertificate(certificate);
            PeerIdentity holder = CertificateAuthority.claimedHolder(old);
            // Another configuration may share a file that has just been replaced.
            boolean isOurs =
                    CertificateAuthority.isOutdated(old, issuer.certificate())
                            || replaced.contains(certificate.toRealPath());
            if (!isOurs || holder.role() == Role.METADATA || holder.role() == Role.PERSON) {
                continue;
            }
            if (replaced.add(certificate.toRealPath())) {
                reissue(issuer, holder, Path.of(ConfigFiles.setting(config, "key")), certificate);
            }
            Path authority = Path.of(ConfigFiles.setting(config, "ca"));
            if (!issuer.isOwnFile(authority)) {
                PemFile.replace(authority, issuer.certificate());
            }
            // A single server may listen on all addresses, and has then not moved.
            if (!server.getHost().matches("[0.:]+") && server.getPort() != 0) {
                ConfigFiles.changeServer(
                        config,
                        new ConfigFiles.Metadata(server.getHost(), server.getPort()),
                        List.of(server));
            }
        }
    }

    /**
     * Issues a new key and certificate. Nodes and clients keep their time of issue, so that a
     * revoked one stays revoked. An administrator gets a new time, because the administrator must
     * be able to finish the recovery.
     */
    private static void reissue(
            CertificateAuthority issuer, PeerIdentity old, Path keyFile, Path certificateFile)
            throws IOException {
        KeyRequest key = KeyRequest.create();
        X509Certificate certificate =
                old.role() == Role.ADMIN
                        ? issuer.certify(old.commonName(), Role.ADMIN, List.of(), key.encoded())
                        : issuer.certify(old, key.encoded());
        PemFile.replace(keyFile, key.key());
        PemFile.replace(certificateFile, certificate);
        issuer.keep(certificate);
    }
}
