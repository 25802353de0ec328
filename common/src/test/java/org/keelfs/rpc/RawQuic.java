package org.keelfs.rpc;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicClientCodecBuilder;
import io.netty.handler.codec.quic.QuicStreamType;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.security.tls.QuicContexts;
import org.keelfs.security.tls.TlsIdentity;

/** A QUIC connection that obeys no rule of Keelfs. Its stream has the methods of a socket. */
final class RawQuic extends Socket {
    /** The stream is not read while this many pieces wait. */
    private static final int PIECES_MAX = 64;

    private static final byte[] END = {};

    final QuicChannel connection;
    private final BlockingQueue<byte[]> received = new LinkedBlockingQueue<>();
    private @Nullable Channel stream;
    private ByteBuffer piece = ByteBuffer.allocate(0);
    private boolean ended;
    private boolean wrote;

    /**
     * @param loops gives the event loop
     */
    RawQuic(RpcTransport loops, TlsIdentity identity, InetSocketAddress server) throws Exception {
        var codec =
                QuicSocket.configure(new QuicClientCodecBuilder())
                        .sslContext(new QuicContexts(identity, _ -> false).client())
                        .build();
        Channel socket =
                new Bootstrap()
                        .group(loops.nextLoop())
                        .channel(EpollDatagramChannel.class)
                        .handler(codec)
                        .connect(server)
                        .sync()
                        .channel();
        connection =
                QuicChannel.newBootstrap(socket)
                        .handler(new ChannelInboundHandlerAdapter())
                        .connect()
                        .get();
    }

    /**
     * Only a byte opens a stream at the server. So the first byte of the first frame, always 0, is
     * sent now.
     */
    RawQuic openStream() throws Exception {
        stream =
                connection
                        .createStream(
                                QuicStreamType.BIDIRECTIONAL,
                                new SimpleChannelInboundHandler<ByteBuf>() {
                                    @Override
                                    protected void channelRead0(
                                            ChannelHandlerContext ctx, ByteBuf bytes) {
                                        received.add(ByteBufUtil.getBytes(bytes));
                                        ctx.channel()
                                                .config()
                                                .setAutoRead(received.size() < PIECES_MAX);
                                    }

                                    @Override
                                    public void channelInactive(ChannelHandlerContext ctx) {
                                        received.add(END);
                                    }
                                })
                        .get();
        stream.writeAndFlush(Unpooled.wrappedBuffer(new byte[1])).sync();
        return this;
    }

    private boolean fill() throws IOException {
        Channel open = Objects.requireNonNull(stream);
        while (!ended && !piece.hasRemaining()) {
            if (received.isEmpty()) {
                open.eventLoop().execute(() -> open.config().setAutoRead(true));
            }
            try {
                byte[] next = received.poll(20, TimeUnit.SECONDS);
                if (next == null) {
                    throw new SocketTimeoutException();
                }
                ended = next.length == 0;
                piece = ByteBuffer.wrap(next);
            } catch (InterruptedException _) {
                throw new InterruptedIOException();
            }
        }
        return !ended;
    }

    @Override
    public InputStream getInputStream() {
        return new InputStream() {
            @Override
            public int read() throws IOException {
                return fill() ? piece.get() & 0xff : -1;
            }

            @Override
            public int read(byte[] into, int offset, int length) throws IOException {
                if (length == 0) {
                    return 0;
                }
                if (!fill()) {
                    return -1;
                }
                int count = Math.min(length, piece.remaining());
                piece.get(into, offset, count);
                return count;
            }
        };
    }

    @Override
    public OutputStream getOutputStream() {
        return new OutputStream() {
            @Override
            public void write(int value) throws IOException {
                write(new byte[] {(byte) value});
            }

            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                ByteBuf copy =
                        Unpooled.copiedBuffer(bytes, offset, length).skipBytes(wrote ? 0 : 1);
                wrote = true;
                if (!Objects.requireNonNull(stream)
                        .writeAndFlush(copy)
                        .awaitUninterruptibly()
                        .isSuccess()) {
                    throw new IOException("the stream has ended");
                }
            }
        };
    }

    @Override
    public void close() throws IOException {
        connection.close().awaitUninterruptibly();
        connection.parent().close().awaitUninterruptibly();
        super.close();
    }
}
