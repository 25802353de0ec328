package org.keelfs.rpc;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import java.io.IOException;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.keelfs.security.tls.TlsIdentity;

/**
 * The authenticated byte streams on which an {@link RpcTransport} runs. The product uses TCP with
 * mutual TLS. The simulator of the whole system substitutes connections in memory, so that
 * everything above this interface runs unchanged. Thread-safe.
 */
public interface SecureSockets {
    /**
     * Returns the sockets of a process that presents this identity.
     *
     * @throws IOException if the certificate cannot be used
     */
    static SecureSockets of(TlsIdentity identity, RpcConfig config) throws IOException {
        return new TlsSockets(identity, config);
    }

    /** Creates the I/O handlers of the event loops that can serve these sockets. */
    IoHandlerFactory ioHandlers();

    /** Creates a socket that is not connected yet. */
    Channel newSocket();

    /** Creates a listening socket that is not bound yet. */
    ServerChannel newServerSocket();

    /**
     * Configures a new connection, and returns the handler that authenticates and encrypts it. The
     * handler reports its result with an {@link io.netty.handler.ssl.SslHandshakeCompletionEvent}.
     *
     * @param accepted whether the peer has made the connection
     */
    ChannelHandler secure(Channel socket, boolean accepted);

    /**
     * Returns the certificate of the peer, after the handler has reported success.
     *
     * @throws SSLPeerUnverifiedException if the peer has presented none
     */
    X509Certificate peerCertificate(Channel socket) throws SSLPeerUnverifiedException;
}
