package org.keelfs.config;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;

/**
 * Loads and checks the certificate and key of a process at startup, so that a wrong file stops the
 * process with one clear message instead of causing refused connections later.
 */
public final class TlsFiles {
    private TlsFiles() {}

    /**
     * Reads certificate and key.
     *
     * @param roles one of which the certificate must have
     * @throws ConfigException for a file that cannot be read, or a key of another certificate
     * @throws FsException EKEYREJECTED for a certificate that every peer would refuse
     */
    public static TlsIdentity load(Path ca, Path cert, Path key, Role... roles) {
        TlsIdentity identity;
        try {
            SecretFile.requirePrivate(key);
            identity = TlsIdentity.load(ca, cert, key);
        } catch (IOException e) {
            throw new ConfigException(String.valueOf(e.getMessage()));
        }
        if (!isKeyOfCertificate(identity)) {
            throw new ConfigException(key + " is not the key of the certificate " + cert);
        }
        check(identity, cert, List.of(roles));
        return identity;
    }

    private static boolean isKeyOfCertificate(TlsIdentity identity) {
        byte[] sample = identity.certificate().getSignature();
        try {
            var signature = Signature.getInstance("SHA256withECDSA");
            signature.initSign(identity.key());
            signature.update(sample);
            byte[] proof = signature.sign();
            signature.initVerify(identity.certificate().getPublicKey());
            signature.update(sample);
            return signature.verify(proof);
        } catch (GeneralSecurityException e) {
            return false;
        }
    }

    private static void check(TlsIdentity identity, Path cert, List<Role> roles) {
        X509Certificate certificate = identity.certificate();
        try {
            certificate.checkValidity();
        } catch (CertificateException e) {
            throw refused(
                    "the certificate %s is valid from %s to %s; it is %s now"
                            .formatted(
                                    cert,
                                    certificate.getNotBefore().toInstant(),
                                    certificate.getNotAfter().toInstant(),
                                    Instant.now()));
        }
        try {
            certificate.verify(identity.authority().getPublicKey());
        } catch (GeneralSecurityException e) {
            throw refused(
                    "the certificate " + cert + " was not issued by this cluster's authority");
        }
        Role role = identity.self().role();
        if (!roles.contains(role)) {
            throw refused(
                    "the certificate %s has the role %s; needed here: %s"
                            .formatted(cert, role, roles));
        }
    }

    private static FsException refused(String why) {
        return new FsException(Errno.EKEYREJECTED, why);
    }
}
