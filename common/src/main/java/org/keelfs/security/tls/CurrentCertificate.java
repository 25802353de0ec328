package org.keelfs.security.tls;

import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.interfaces.RSAKey;
import java.util.List;
import java.util.function.Supplier;
import javax.net.ssl.ExtendedSSLSession;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.X509ExtendedKeyManager;
import org.jspecify.annotations.Nullable;

/**
 * A key manager that presents the server's current certificate and that of its CA to callers that
 * have no certificate of their own.
 */
public final class CurrentCertificate extends X509ExtendedKeyManager {
    private static final String ALIAS = "server";
    private static final String OTHER_ALIAS = "other";

    private final Supplier<TlsIdentity> identity;
    private final @Nullable ForeignCertificate other;

    /** A certificate from another CA. */
    private record ForeignCertificate(List<X509Certificate> chain, PrivateKey key) {}

    /**
     * @param identity supplies the server's current identity, because its certificate is renewed
     *     from time to time
     */
    public CurrentCertificate(Supplier<TlsIdentity> identity) {
        this(identity, null);
    }

    private CurrentCertificate(Supplier<TlsIdentity> identity, @Nullable ForeignCertificate other) {
        this.identity = identity;
        this.other = other;
    }

    /** TLS for connections that the server accepts. */
    public SSLContext context() throws GeneralSecurityException {
        SSLContext tls = SSLContext.getInstance("TLSv1.3");
        tls.init(new KeyManager[] {this}, null, null);
        return tls;
    }

    /**
     * Returns a TLS context that presents a certificate from any CA instead, except to callers that
     * ask for {@link PeerIdentity#METADATA_DNS_NAME}. Both files are PEM, and the chain begins with
     * the server's certificate.
     */
    public SSLContext context(Path chain, Path key) throws GeneralSecurityException, IOException {
        X509Certificate[] certificates;
        try (InputStream in = Files.newInputStream(chain)) {
            certificates =
                    CertificateFactory.getInstance("X.509")
                            .generateCertificates(in)
                            .toArray(X509Certificate[]::new);
        }
        if (certificates.length == 0) {
            throw new IOException(chain + " has no certificate");
        }
        PrivateKey own = TlsIdentity.readKey(key, certificates[0].getPublicKey().getAlgorithm());
        if (!isKeyOf(own, certificates[0])) {
            throw new IOException(key + " is not the key of " + chain);
        }
        return new CurrentCertificate(identity, new ForeignCertificate(List.of(certificates), own))
                .context();
    }

    private static boolean isKeyOf(PrivateKey key, Certificate certificate)
            throws GeneralSecurityException {
        if (key instanceof RSAKey own && certificate.getPublicKey() instanceof RSAKey shown) {
            return own.getModulus().equals(shown.getModulus());
        }
        var signature =
                Signature.getInstance(
                        key.getAlgorithm().equals("EC") ? "SHA256withECDSA" : key.getAlgorithm());
        signature.initSign(key);
        byte[] signed = signature.sign();
        signature.initVerify(certificate.getPublicKey());
        return signature.verify(signed);
    }

    @Override
    public @Nullable String chooseServerAlias(
            String keyType, Principal @Nullable [] issuers, Socket socket) {
        return choose(keyType, ((SSLSocket) socket).getHandshakeSession());
    }

    @Override
    public @Nullable String chooseEngineServerAlias(
            String keyType, Principal @Nullable [] issuers, SSLEngine engine) {
        return choose(keyType, engine.getHandshakeSession());
    }

    private @Nullable String choose(String keyType, SSLSession handshake) {
        if (other == null
                || ((ExtendedSSLSession) handshake)
                        .getRequestedServerNames()
                        .contains(new SNIHostName(PeerIdentity.METADATA_DNS_NAME))) {
            return keyType.equals("EC") ? ALIAS : null;
        }
        return keyType.equals(other.chain.getFirst().getPublicKey().getAlgorithm())
                ? OTHER_ALIAS
                : null;
    }

    @Override
    public String[] getServerAliases(String keyType, Principal @Nullable [] issuers) {
        return new String[] {ALIAS};
    }

    @Override
    public X509Certificate[] getCertificateChain(String alias) {
        if (other != null && alias.equals(OTHER_ALIAS)) {
            return other.chain.toArray(X509Certificate[]::new);
        }
        TlsIdentity present = identity.get();
        return new X509Certificate[] {present.certificate(), present.authority()};
    }

    @Override
    public PrivateKey getPrivateKey(String alias) {
        return other != null && alias.equals(OTHER_ALIAS) ? other.key : identity.get().key();
    }

    @Override
    public @Nullable String chooseClientAlias(
            String[] keyType, Principal @Nullable [] issuers, Socket socket) {
        return null;
    }

    @Override
    public String @Nullable [] getClientAliases(String keyType, Principal @Nullable [] issuers) {
        return null;
    }
}
