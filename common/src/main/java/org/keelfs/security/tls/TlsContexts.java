package org.keelfs.security.tls;

import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * TLS contexts for both ends of a connection: TLS 1.3 only, with mutual authentication. Host names
 * are not checked against certificates, because the cluster's CA determines who a peer is, wherever
 * it runs. The connecting side checks the role.
 *
 * @param client for outgoing connections
 * @param server for incoming connections
 */
public record TlsContexts(SslContext client, SslContext server) {
    private static final Logger LOG = LoggerFactory.getLogger(TlsContexts.class);

    private static final String PROTOCOL = "TLSv1.3";

    /**
     * Netty keeps the private key in a key store in memory. The default type encrypts the key
     * there, under an empty password, and that takes a tenth of a second of CPU time at each start.
     */
    static final String KEY_STORE = "JKS";

    /**
     * Makes both contexts.
     *
     * @throws IOException when certificate and key do not fit together
     */
    public static TlsContexts of(TlsIdentity identity) throws IOException {
        SslProvider provider = provider();
        try {
            var client =
                    SslContextBuilder.forClient()
                            .keyManager(identity.key(), identity.certificate())
                            .endpointIdentificationAlgorithm(null);
            var server =
                    SslContextBuilder.forServer(identity.key(), identity.certificate())
                            .clientAuth(ClientAuth.REQUIRE);
            return new TlsContexts(
                    finish(client, identity, provider), finish(server, identity, provider));
        } catch (IllegalArgumentException | SSLException e) {
            throw new IOException("cannot set up TLS with this certificate: " + e.getMessage(), e);
        }
    }

    private static SslContext finish(
            SslContextBuilder builder, TlsIdentity identity, SslProvider provider)
            throws SSLException {
        return builder.sslProvider(provider)
                .protocols(PROTOCOL)
                .keyStoreType(KEY_STORE)
                .trustManager(identity.authority())
                .build();
    }

    private static SslProvider provider() {
        if (OpenSsl.isAvailable()) {
            return SslProvider.OPENSSL;
        }
        LOG.warn(
                "the native TLS library does not load here ({}); using the JDK's, which is several times slower",
                String.valueOf(OpenSsl.unavailabilityCause()));
        return SslProvider.JDK;
    }
}
