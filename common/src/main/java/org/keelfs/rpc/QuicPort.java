package org.keelfs.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.Channel;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.channel.socket.DatagramPacket;
import io.netty.handler.codec.quic.Quic;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicChannelOption;
import io.netty.handler.codec.quic.QuicConnectionAddress;
import io.netty.handler.codec.quic.QuicServerCodecBuilder;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketAddress;
import java.net.SocketException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FairBudget;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The UDP port on which a server accepts QUIC connections. Its sockets and connections are confined
 * to one event loop.
 *
 * <p>A socket gets its codec only at the first connection attempt, so QUIC costs nothing until a
 * client uses it.
 *
 * <p>On a wildcard socket the kernel may reply from any of the host's addresses, and clients and
 * firewalls drop such replies. A connection attempt on a wildcard socket therefore also binds one
 * socket for each address.
 */
final class QuicPort {
    private static final Logger LOG = LoggerFactory.getLogger(QuicPort.class);

    /**
     * A shorter first datagram is dropped (RFC 9000, 14.1), so that no response is longer than the
     * datagram that caused it.
     */
    private static final int INITIAL_BYTES_MIN = 1200;

    /** The bits of the first byte that mark an Initial packet, and their values. */
    private static final int TYPE_MASK = 0xb0;

    private static final int TYPE_INITIAL = 0x80;

    /** The bit of the first byte that marks a long header. Only a handshake has such packets. */
    private static final int LONG_HEADER = 0x80;

    /**
     * Offset of the destination connection id in a long header, and the length of this server's
     * ids.
     */
    private static final int ID_OFFSET = 6;

    private static final int ID_BYTES = 20;

    /** Minimum interval between two scans of the host's addresses. */
    private static final long SCAN_NS = 1_000_000_000L;

    /** Further addresses of the host are served by the wildcard socket. */
    private static final int SOCKETS_MAX = 64;

    /**
     * Limit on the total size of one connection's handshake datagrams; a legitimate handshake needs
     * 4 kB. The codec buffers each piece that arrives out of order, using up to twenty times its
     * size.
     */
    static final int HANDSHAKE_BYTES_MAX = 32 << 10;

    /** Debian's /etc/hosts has this address for the host's own name. No interface lists it. */
    private static final InetAddress OWN_NAME = InetAddress.ofLiteral("127.0.1.1");

    private final RpcTransport transport;
    private final Acceptor acceptor;
    private final InetSocketAddress address;
    private final EventLoop loop;
    private final FairBudget backlogs = QuicBacklog.newBudget();
    private final Map<InetAddress, Channel> sockets = new ConcurrentHashMap<>();
    private @Nullable RetryTokens tokens;
    private long scannedNs = System.nanoTime() - SCAN_NS;
    private volatile boolean closed;

    QuicPort(RpcTransport transport, Acceptor acceptor, InetSocketAddress address) {
        this.transport = transport;
        this.acceptor = acceptor;
        this.address = address;
        this.loop = transport.nextLoop();
    }

    /** Binds a socket for one address of the host, or for the wildcard. */
    ChannelFuture bind(InetAddress host) {
        var socket = new EpollDatagramChannel();
        socket.config().setReusePort(address.getAddress().isAnyLocalAddress());
        // A failed send affects only one client, whose connection will then time out.
        var udp = new QuicSocket(socket, transport.allocator(), e -> LOG.debug("UDP fails", e));
        socket.pipeline().addLast(udp, new Gate(udp, host.isAnyLocalAddress()));
        sockets.put(host, socket);
        var _ = socket.closeFuture().addListener(_ -> sockets.remove(host, socket));
        var _ = loop.register(socket);
        return socket.bind(new InetSocketAddress(host, address.getPort()))
                .addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
    }

    private void maybeBindAddresses() {
        if (closed || System.nanoTime() - scannedNs < SCAN_NS) {
            return;
        }
        scannedNs = System.nanoTime();
        try {
            for (InetAddress host :
                    Stream.concat(
                                    Stream.of(OWN_NAME),
                                    NetworkInterface.networkInterfaces()
                                            .flatMap(NetworkInterface::inetAddresses))
                            .toList()) {
                if (!host.isLinkLocalAddress()
                        && !sockets.containsKey(host)
                        && sockets.size() < SOCKETS_MAX) {
                    var _ = bind(host);
                }
            }
        } catch (SocketException | ChannelException e) {
            transport
                    .peerLog()
                    .say(address, "cannot listen on each address by UDP: " + e.getMessage());
        }
    }

    private ChannelHandler newCodec(QuicSocket udp, Map<SocketAddress, Integer> handshakeBytes) {
        if (tokens == null) {
            tokens = new RetryTokens(System::nanoTime);
        }
        return QuicSocket.configure(new QuicServerCodecBuilder())
                .initialMaxStreamsBidirectional(1)
                .localConnectionIdLength(ID_BYTES)
                .tokenHandler(tokens)
                .sslEngineProvider(
                        connection -> transport.quicTls().server().newEngine(connection.alloc()))
                .option(ChannelOption.ALLOCATOR, transport.allocator())
                .option(QuicChannelOption.SEGMENTED_DATAGRAM_PACKET_ALLOCATOR, udp.segmentation())
                .handler(
                        new ChannelInitializer<QuicChannel>() {
                            @Override
                            protected void initChannel(QuicChannel connection) {
                                SocketAddress id = connection.localAddress();
                                handshakeBytes.put(id, 0);
                                var _ =
                                        connection
                                                .closeFuture()
                                                .addListener(_ -> handshakeBytes.remove(id));
                                Handshake handshake = acceptor.handshakeOf(connection);
                                handshake.begin(connection, Handshake.LATE);
                                var accepted = new QuicConnection(transport, handshake);
                                connection.pipeline().addLast(accepted);
                                accepted.backlog.watch(connection, handshake, backlogs);
                            }
                        })
                .streamHandler(QuicConnection.streamHandler())
                .build();
    }

    /**
     * Closes the sockets and waits until the port is free. Must not be called on the event loop.
     */
    void close() {
        closed = true;
        while (!sockets.isEmpty()) {
            // Connections that are being closed send their last packet first.
            loop.submit(() -> {}).awaitUninterruptibly();

            sockets.forEach(
                    (host, socket) -> {
                        socket.close().awaitUninterruptibly();
                        sockets.remove(host);
                    });
        }
    }

    /** Filters the datagrams of one socket before they reach the codec. */
    private final class Gate extends ChannelInboundHandlerAdapter {
        private final QuicSocket udp;
        private final boolean wildcard;

        /** Bytes of the datagrams with a long header, by the id of their connection. */
        private final Map<SocketAddress, Integer> handshakeBytes = new HashMap<>();

        private boolean hasCodec;

        Gate(QuicSocket udp, boolean wildcard) {
            this.udp = udp;
            this.wildcard = wildcard;
        }

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) {
            ByteBuf bytes = ((DatagramPacket) message).content();
            boolean initial =
                    bytes.isReadable()
                            && (bytes.getByte(bytes.readerIndex()) & TYPE_MASK) == TYPE_INITIAL;
            if (initial ? bytes.readableBytes() >= INITIAL_BYTES_MIN && onAttempt(ctx) : hasCodec) {
                pass(ctx, message, bytes);
            } else {
                bytes.release();
            }
        }

        /**
         * Passes a datagram to the codec. Handshake datagrams beyond the connection's limit are
         * dropped, so that its handshake times out.
         */
        private void pass(ChannelHandlerContext ctx, Object message, ByteBuf bytes) {
            int start = bytes.readerIndex();
            int length = bytes.readableBytes();
            if (length < ID_OFFSET + ID_BYTES || (bytes.getByte(start) & LONG_HEADER) == 0) {
                ctx.fireChannelRead(message);
                return;
            }
            var id =
                    new QuicConnectionAddress(
                            ByteBufUtil.getBytes(bytes, start + ID_OFFSET, ID_BYTES));
            if (handshakeBytes.getOrDefault(id, 0) + length > HANDSHAKE_BYTES_MAX) {
                bytes.release();
                return;
            }
            ctx.fireChannelRead(message); // The first datagram makes the connection.

            handshakeBytes.computeIfPresent(id, (_, before) -> before + length);
        }

        /**
         * Installs the codec on a connection attempt if necessary, and returns whether the socket
         * now has one.
         */
        private boolean onAttempt(ChannelHandlerContext ctx) {
            if (!Quic.isAvailable()) {
                transport
                        .peerLog()
                        .say(address, "QUIC does not load here: " + Quic.unavailabilityCause());
                return false;
            }
            if (wildcard) {
                maybeBindAddresses();
            }
            if (!hasCodec) {
                ctx.pipeline().addLast(newCodec(udp, handshakeBytes));
                hasCodec = true;
            }
            return true;
        }
    }
}
