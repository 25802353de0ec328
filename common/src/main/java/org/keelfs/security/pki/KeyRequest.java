package org.keelfs.security.pki;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.spec.ECGenParameterSpec;
import javax.security.auth.x500.X500Principal;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.operator.jcajce.JcaContentVerifierProviderBuilder;
import org.bouncycastle.pkcs.PKCSException;
import org.bouncycastle.pkcs.jcajce.JcaPKCS10CertificationRequest;
import org.bouncycastle.pkcs.jcajce.JcaPKCS10CertificationRequestBuilder;

/**
 * A newly generated key of this host, and its certificate signing request (PKCS#10, RFC 2986). The
 * key never leaves the host. The CA chooses the subject.
 *
 * @param key EC P-256
 * @param encoded the request in DER; must not be modified
 */
public record KeyRequest(PrivateKey key, byte[] encoded) {
    static final String SIGNATURE = "SHA256withECDSA";

    /** Makes a key and its request. */
    public static KeyRequest create() throws IOException {
        try {
            KeyPair pair = keyPair();
            var subject = new X500Principal("O=Keelfs");
            var request =
                    new JcaPKCS10CertificationRequestBuilder(subject, pair.getPublic())
                            .build(new JcaContentSignerBuilder(SIGNATURE).build(pair.getPrivate()));
            return new KeyRequest(pair.getPrivate(), request.getEncoded());
        } catch (GeneralSecurityException | OperatorCreationException e) {
            throw new IOException("cannot make a key: " + e.getMessage(), e);
        }
    }

    static KeyPair keyPair() throws GeneralSecurityException {
        var generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(new ECGenParameterSpec("secp256r1"));
        return generator.generateKeyPair();
    }

    /**
     * The public key of a request.
     *
     * @throws IOException when the sender does not have the private key, or the request is garbled
     */
    static PublicKey publicKeyOf(byte[] encoded) throws IOException {
        try {
            var request = new JcaPKCS10CertificationRequest(encoded);
            PublicKey key = request.getPublicKey();
            if (!key.getAlgorithm().startsWith("EC")
                    || !request.isSignatureValid(
                            new JcaContentVerifierProviderBuilder().build(key))) {
                throw new IOException("a request for a certificate has no valid signature");
            }
            return key;
        } catch (GeneralSecurityException
                | OperatorCreationException
                | PKCSException
                | RuntimeException e) {
            // Bouncy Castle has no common exception for garbled bytes.
            throw new IOException("a request for a certificate is garbled", e);
        }
    }
}
