package org.keelfs.join;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;
import org.keelfs.security.tls.CurrentCertificate;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.FieldLimits;

/**
 * The connection over which a host joins the cluster. The host has no certificate yet, so this is
 * TLS 1.3 in which only the server is authenticated. Each side sends one message, preceded by its
 * length in 4 big-endian bytes. All calls block.
 */
public final class JoinConnection implements AutoCloseable {
    /** The longest message has the keys of 64 nodes, 2 kB each. */
    private static final int MESSAGE_BYTES_MAX = 256 << 10;

    private static final String PROTOCOL = "TLSv1.3";

    private final SSLSocket socket;

    private JoinConnection(SSLSocket socket) {
        this.socket = socket;
    }

    /**
     * Connects to a join port, and checks that the server belongs to the token's cluster.
     *
     * @param timeoutMs for connecting, and for each read
     * @throws IOException if the server does not respond, or is not the expected one
     */
    public static JoinConnection connect(InetSocketAddress server, JoinToken token, int timeoutMs)
            throws IOException {
        var plain = new Socket();
        try {
            plain.connect(
                    new InetSocketAddress(server.getHostString(), server.getPort()), timeoutMs);
            plain.setSoTimeout(timeoutMs);
            SSLContext tls = SSLContext.getInstance(PROTOCOL);
            tls.init(null, new TrustManager[] {new PinnedAuthority(token.authority())}, null);
            return new JoinConnection(layered(tls, plain, true));
        } catch (GeneralSecurityException e) {
            plain.close();
            throw new IOException("this JDK lacks " + PROTOCOL, e);
        } catch (IOException e) {
            plain.close();
            throw e;
        }
    }

    /**
     * Takes the server's side of an accepted connection.
     *
     * @param identity the server's identity; the peer also receives the certificate of its CA
     */
    public static JoinConnection accept(Socket plain, TlsIdentity identity) throws IOException {
        try {
            SSLContext tls = new CurrentCertificate(() -> identity).context();
            return new JoinConnection(layered(tls, plain, false));
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot use this certificate: " + e.getMessage(), e);
        }
    }

    private static SSLSocket layered(SSLContext tls, Socket plain, boolean client)
            throws IOException {
        var socket =
                (SSLSocket)
                        tls.getSocketFactory()
                                .createSocket(
                                        plain,
                                        plain.getInetAddress().getHostAddress(),
                                        plain.getPort(),
                                        true);
        socket.setUseClientMode(client);
        socket.setEnabledProtocols(new String[] {PROTOCOL});
        socket.startHandshake();
        return socket;
    }

    /** Address of this host as the other side reaches it. */
    public InetAddress ownAddress() {
        return socket.getLocalAddress();
    }

    /** Returns the certificate of the server's CA, whose fingerprint matches the token. */
    public X509Certificate authority() throws IOException {
        Certificate[] chain = socket.getSession().getPeerCertificates();
        return (X509Certificate) chain[chain.length - 1];
    }

    /** Sends the message of this side. */
    public void send(MessageLite message) throws IOException {
        var out = new DataOutputStream(socket.getOutputStream());
        byte[] bytes = message.toByteArray();
        byte[] frame = new byte[4 + bytes.length];
        java.nio.ByteBuffer.wrap(frame).putInt(bytes.length).put(bytes);
        out.write(frame);
        out.flush();
    }

    /** Waits for the message of the other side. */
    public <M extends MessageLite> M receive(Parser<M> parser) throws IOException {
        var in = new DataInputStream(socket.getInputStream());
        int length = in.readInt();
        if (length < 0 || length > MESSAGE_BYTES_MAX) {
            throw new IOException("a message of " + Integer.toUnsignedString(length) + " bytes");
        }
        // Allocates memory only as the bytes arrive.
        byte[] bytes = in.readNBytes(length);
        if (bytes.length < length) {
            throw new EOFException("the connection ended within a message");
        }
        if (!socket.getUseClientMode()) {
            long _ = FieldLimits.check(bytes, parser);
            return FieldLimits.decode(bytes, parser);
        }
        return parser.parseFrom(bytes);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }

    /** Trusts only metadata servers whose certificate was issued by one particular CA. */
    private record PinnedAuthority(String fingerprint) implements X509TrustManager {
        @Override
        public void checkServerTrusted(X509Certificate[] chain, @Nullable String type)
                throws CertificateException {
            X509Certificate authority = chain[chain.length - 1];
            if (!PeerIdentity.fingerprintOf(authority).equals(fingerprint)) {
                throw new CertificateException("this server belongs to another cluster");
            }
            try {
                chain[0].verify(authority.getPublicKey());
            } catch (GeneralSecurityException e) {
                throw new CertificateException("this server is not of the cluster", e);
            }
            chain[0].checkValidity();
            if (PeerIdentity.of(chain[0]).role() != Role.METADATA) {
                throw new CertificateException("this is not a metadata server");
            }
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, @Nullable String type)
                throws CertificateException {
            throw new CertificateException("no client has a certificate here");
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
