package org.keelfs.rpc;

import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.keelfs.security.tls.TlsContexts;
import org.keelfs.security.tls.TlsIdentity;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** TCP with mutual TLS, on epoll where Netty's native library loads, and on NIO elsewhere. */
final class TlsSockets implements SecureSockets {
    private static final Logger LOG = LoggerFactory.getLogger(TlsSockets.class);

    /**
     * Longest read from a socket. With Netty's 64 KiB, large writes cost a node a tenth more CPU
     * time.
     */
    private static final int READ_BYTES_MAX = 256 << 10;

    /**
     * Maximum number of consecutive reads from one socket before other connections get their turn.
     * They total 1 MiB, as with Netty's defaults.
     */
    private static final int READS_MAX = 4;

    /** Bytes that are encrypted into one buffer: four TLS records. */
    private static final int WRAP_BYTES = 64 << 10;

    private final TlsContexts tls;
    private final RpcConfig config;

    TlsSockets(TlsIdentity identity, RpcConfig config) throws IOException {
        this.tls = TlsContexts.of(identity);
        this.config = config;
    }

    @Override
    public IoHandlerFactory ioHandlers() {
        if (Epoll.isAvailable()) {
            return EpollIoHandler.newFactory();
        }
        LOG.info("epoll does not load here; using NIO", Epoll.unavailabilityCause());
        return NioIoHandler.newFactory();
    }

    @Override
    public Channel newSocket() {
        return Epoll.isAvailable() ? new EpollSocketChannel() : new NioSocketChannel();
    }

    @Override
    public ServerChannel newServerSocket() {
        return Epoll.isAvailable() ? new EpollServerSocketChannel() : new NioServerSocketChannel();
    }

    @Override
    public ChannelHandler secure(Channel socket, boolean accepted) {
        SslHandler ssl = (accepted ? tls.server() : tls.client()).newHandler(socket.alloc());
        ssl.setHandshakeTimeoutMillis(0); // The handshake has a deadline, which covers TLS too.
        ssl.setCloseNotifyFlushTimeoutMillis(config.connectTimeoutMs());
        ssl.setWrapDataSize(WRAP_BYTES);
        var reads =
                new AdaptiveRecvByteBufAllocator(
                        AdaptiveRecvByteBufAllocator.DEFAULT_MINIMUM,
                        AdaptiveRecvByteBufAllocator.DEFAULT_INITIAL,
                        READ_BYTES_MAX);
        socket.config().setRecvByteBufAllocator(reads.maxMessagesPerRead(READS_MAX));
        return ssl;
    }

    @Override
    public X509Certificate peerCertificate(Channel socket) throws SSLPeerUnverifiedException {
        return peerCertificate(socket.pipeline().get(SslHandler.class).engine());
    }

    /** The certificate of the peer of a completed TLS handshake, over TCP or QUIC. */
    static X509Certificate peerCertificate(SSLEngine engine) throws SSLPeerUnverifiedException {
        return (X509Certificate) engine.getSession().getPeerCertificates()[0];
    }
}
