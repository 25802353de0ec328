package org.keelfs.security.tls;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.netty.handler.codec.quic.QuicSslContext;
import io.netty.handler.codec.quic.QuicSslContextBuilder;
import io.netty.handler.ssl.ClientAuth;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CRLReason;
import java.security.cert.CertificateException;
import java.security.cert.CertificateRevokedException;
import java.security.cert.X509Certificate;
import java.util.Map;
import java.util.function.Predicate;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * TLS contexts for QUIC, with the rules of {@link TlsContexts}. A context is made at its first use,
 * so a process without QUIC connections does not load the native library. Thread-safe.
 */
public final class QuicContexts {
    /** QUIC requires the name of an application protocol (ALPN). */
    private static final String PROTOCOL = "keelfs";

    /** Name of the session's value that tells why the peer's certificate was refused. */
    private static final String REFUSAL = "keelfs.refusal";

    private final TlsIdentity identity;
    private final Predicate<PeerIdentity> revoked;

    @GuardedBy("this")
    private @Nullable QuicSslContext client;

    @GuardedBy("this")
    private @Nullable QuicSslContext server;

    /**
     * @param revoked tests whether a certificate is revoked. Its holder must be rejected before it
     *     gets a stream, whose buffer it could fill
     */
    public QuicContexts(TlsIdentity identity, Predicate<PeerIdentity> revoked) {
        this.revoked = revoked;
        this.identity = identity;
    }

    /** Returns the context for outgoing connections. */
    public synchronized QuicSslContext client() {
        if (client == null) {
            client =
                    finish(
                            QuicSslContextBuilder.forClient()
                                    .keyManager(keys(), "")
                                    .endpointIdentificationAlgorithm(null));
        }
        return client;
    }

    /** Returns the context for incoming connections. */
    public synchronized QuicSslContext server() {
        if (server == null) {
            server =
                    finish(
                            QuicSslContextBuilder.forServer(keys(), "")
                                    .clientAuth(ClientAuth.REQUIRE));
        }
        return server;
    }

    /**
     * Returns why this side rejected the peer's certificate, or null. The cause is kept in the
     * session, because the codec discards it.
     */
    public static @Nullable CertificateException refusalOf(SSLEngine engine) {
        return (CertificateException) engine.getSession().getValue(REFUSAL);
    }

    private QuicSslContext finish(QuicSslContextBuilder builder) {
        try {
            var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            KeyStore store = emptyStore();
            store.setCertificateEntry("authority", identity.authority());
            trust.init(store);
            return builder.trustManager(
                            new NotingTrust((X509TrustManager) trust.getTrustManagers()[0]))
                    .applicationProtocols(PROTOCOL)
                    .earlyData(false)
                    .build();
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException("cannot set up QUIC with this authority", e);
        }
    }

    private KeyManagerFactory keys() {
        try {
            KeyStore store = emptyStore();
            store.setKeyEntry(
                    "key",
                    identity.key(),
                    new char[0],
                    new X509Certificate[] {identity.certificate()});
            var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
            keys.init(store, new char[0]);
            return keys;
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException("cannot set up QUIC with this certificate", e);
        }
    }

    private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
        KeyStore store = KeyStore.getInstance(TlsContexts.KEY_STORE);
        store.load(null, null);
        return store;
    }

    /** Delegates to the JDK's checks, and records a rejection in the TLS session. */
    private final class NotingTrust extends X509ExtendedTrustManager {
        private final X509TrustManager checks;

        NotingTrust(X509TrustManager checks) {
            this.checks = checks;
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine)
                throws CertificateException {
            try {
                checkClientTrusted(chain, type);
            } catch (CertificateException e) {
                engine.getSession().putValue(REFUSAL, e);
                throw e;
            }
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine)
                throws CertificateException {
            try {
                checkServerTrusted(chain, type);
            } catch (CertificateException e) {
                engine.getSession().putValue(REFUSAL, e);
                throw e;
            }
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket)
                throws CertificateException {
            checkClientTrusted(chain, type);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket)
                throws CertificateException {
            checkServerTrusted(chain, type);
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type)
                throws CertificateException {
            checks.checkClientTrusted(chain, type);
            if (revoked.test(PeerIdentity.of(chain[0]))) {
                throw new CertificateRevokedException(
                        chain[0].getNotBefore(),
                        CRLReason.UNSPECIFIED,
                        chain[0].getIssuerX500Principal(),
                        Map.of());
            }
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type)
                throws CertificateException {
            checks.checkServerTrusted(chain, type);
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return checks.getAcceptedIssuers();
        }
    }
}
