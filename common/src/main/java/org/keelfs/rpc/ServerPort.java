package org.keelfs.rpc;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.epoll.Epoll;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;

/**
 * A port that listens, and its connections. A port for clients also listens for QUIC, on the UDP
 * port of the same number. Thread-safe.
 */
final class ServerPort implements RpcServer {
    /**
     * How often to try binding when port 0 is requested. The kernel picks a free TCP port, but the
     * UDP port with the same number may be in use.
     */
    private static final int ATTEMPTS_MAX = 16;

    private final RpcTransport transport;
    private final Acceptor acceptor;
    private final Channel listening;
    private final @Nullable QuicPort quic;

    ServerPort(
            RpcTransport transport, InetSocketAddress address, Acceptor acceptor, boolean takesQuic)
            throws IOException {
        this.transport = transport;
        this.acceptor = acceptor;
        Channel tcp;
        QuicPort udp = null;
        for (int attempt = 1; ; attempt++) {
            tcp =
                    bound(
                            transport.serverBootstrap(acceptor::handshakeOf).bind(address),
                            address,
                            "");
            try {
                // QUIC's native library loads only where that of epoll does.
                if (takesQuic && acceptor.takesClients() && Epoll.isAvailable()) {
                    udp = listenByUdp(address.getAddress(), tcp);
                }
                break;
            } catch (BindException e) {
                tcp.close().awaitUninterruptibly();
                if (address.getPort() != 0 || attempt == ATTEMPTS_MAX) {
                    throw e;
                }
            }
        }
        this.listening = tcp;
        this.quic = udp;
    }

    private QuicPort listenByUdp(InetAddress host, Channel tcp) throws BindException {
        var address =
                new InetSocketAddress(host, ((InetSocketAddress) tcp.localAddress()).getPort());
        var port = new QuicPort(transport, acceptor, address);
        var _ = bound(port.bind(host), address, " by UDP");
        return port;
    }

    private static Channel bound(ChannelFuture binding, InetSocketAddress address, String protocol)
            throws BindException {
        if (binding.awaitUninterruptibly().isSuccess()) {
            return binding.channel();
        }
        // One exception type for all failures of the transport: the command line recognises it.
        var failure =
                new BindException(
                        "cannot listen on %s%s: %s"
                                .formatted(
                                        Endpoints.of(address.getHostString(), address.getPort()),
                                        protocol,
                                        reason(binding.cause())));
        failure.initCause(binding.cause());
        throw failure;
    }

    private static String reason(@Nullable Throwable cause) {
        String text = cause == null ? "cancelled" : String.valueOf(cause.getMessage());
        return text.contains("Address already in use")
                ? "the address is in use by another process"
                : text;
    }

    @Override
    public InetSocketAddress address() {
        return (InetSocketAddress) listening.localAddress();
    }

    @Override
    public void disconnect() {
        acceptor.disconnect();
    }

    @Override
    public void close() {
        transport.forget(this);
        listening.close().awaitUninterruptibly();
        acceptor.close();
        if (quic != null) {
            quic.close();
        }
    }

    @Override
    public String toString() {
        return "server on " + listening.localAddress();
    }
}
