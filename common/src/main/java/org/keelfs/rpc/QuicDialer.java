package org.keelfs.rpc;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.EventLoop;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicChannelOption;
import io.netty.handler.codec.quic.QuicClientCodecBuilder;
import io.netty.handler.codec.quic.QuicStreamType;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import org.jspecify.annotations.Nullable;

/**
 * The client's end of one QUIC connection, on a connected UDP socket of its own. Closing the socket
 * closes the connection first. Confined to the event loop.
 *
 * <p>The kernel reports two events on such a socket: the server's port is closed, and the socket's
 * address is gone. Both end the connection at once, and the next call connects again.
 */
final class QuicDialer extends ChannelOutboundHandlerAdapter {
    private final RpcTransport transport;
    private final InetSocketAddress server;
    private final Handshake handshake;
    private final QuicConnection handler;
    private @Nullable QuicChannel connection;

    private QuicDialer(RpcTransport transport, InetSocketAddress server, Handshake handshake) {
        this.transport = transport;
        this.server = server;
        this.handshake = handshake;
        this.handler = new QuicConnection(transport, handshake);
    }

    /**
     * Starts connecting. The returned future covers only the UDP socket; the later outcome is
     * reported to the handshake.
     */
    static ChannelFuture dial(
            RpcTransport transport, EventLoop loop, InetSocketAddress server, Handshake handshake) {
        var dialer = new QuicDialer(transport, server, handshake);
        ChannelFuture connected =
                new Bootstrap()
                        .group(loop)
                        .channel(EpollDatagramChannel.class)
                        .handler(dialer)
                        .connect(server);
        return connected.addListener(
                _ -> {
                    if (connected.isSuccess()) {
                        dialer.start((EpollDatagramChannel) connected.channel());
                    }
                });
    }

    private void start(EpollDatagramChannel socket) {
        transport.awaitAtEnd(socket);
        handshake.begin(socket, "no response by QUIC: " + advice());
        var udp = new QuicSocket(socket, transport.allocator(), this::onSocketBroken);
        socket.pipeline()
                .addFirst(
                        udp,
                        QuicSocket.configure(new QuicClientCodecBuilder())
                                .sslContext(transport.quicTls().client())
                                .build());
        var _ =
                QuicChannel.newBootstrap(socket)
                        .option(ChannelOption.ALLOCATOR, transport.allocator())
                        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, 0)
                        .option(
                                QuicChannelOption.SEGMENTED_DATAGRAM_PACKET_ALLOCATOR,
                                udp.segmentation())
                        .handler(
                                new ChannelInitializer<QuicChannel>() {
                                    @Override
                                    protected void initChannel(QuicChannel made) {
                                        connection = made;
                                        made.pipeline().addLast(handler);
                                        var _ =
                                                made.closeFuture()
                                                        .addListener(_ -> closeSoon(socket));
                                    }
                                })
                        .connect()
                        .addListener(done -> onConnected(done.cause()));
    }

    /** Closes the socket in a later task, so that the connection's last packet is sent first. */
    private static void closeSoon(Channel socket) {
        socket.eventLoop()
                .execute(
                        () -> {
                            var _ = socket.close();
                        });
    }

    private void onConnected(@Nullable Throwable failure) {
        if (failure != null) {
            handler.onBroken(failure);
        } else if (connection != null) {
            var _ =
                    connection.createStream(
                            QuicStreamType.BIDIRECTIONAL, QuicConnection.streamHandler());
        }
    }

    private void onSocketBroken(Throwable cause) {
        if (cause instanceof PortUnreachableException
                || String.valueOf(cause.getMessage()).contains("refused")) {
            handler.onBroken(
                    new IOException("QUIC is refused: the server is down, or " + advice()));
        } else {
            handler.onBroken(
                    new IOException(
                            "the network fails for UDP port %d (%s)"
                                    .formatted(server.getPort(), ChannelFailures.describe(cause))));
        }
    }

    private String advice() {
        return "a firewall may block UDP port "
                + server.getPort()
                + "; open it, or use the transport tcp";
    }

    @Override
    public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
        if (connection != null && connection.isOpen()) {
            var _ = ctx.channel().closeFuture().addListener(_ -> promise.trySuccess());
            handler.close();
        } else {
            var _ = ctx.close(promise);
        }
    }
}
