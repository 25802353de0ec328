package org.keelfs.rpc;

import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicConnectionCloseEvent;
import io.netty.handler.codec.quic.QuicStreamChannel;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;
import org.keelfs.security.tls.QuicContexts;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a QUIC connection behave like a TCP connection. The connection has exactly one stream, and
 * both close together. A second stream would allow a lease recall to overtake the grant of that
 * lease. Confined to the event loop.
 */
final class QuicConnection extends ChannelDuplexHandler {
    private static final Logger LOG = LoggerFactory.getLogger(QuicConnection.class);

    /** RFC 8446, section 6. */
    private static final int CERTIFICATE_REVOKED = 44;

    private final RpcTransport transport;
    private final Handshake handshake;
    final QuicBacklog backlog = new QuicBacklog();
    private @Nullable QuicChannel connection;
    private @Nullable QuicStreamChannel stream;

    QuicConnection(RpcTransport transport, Handshake handshake) {
        this.transport = transport;
        this.handshake = handshake;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        connection = (QuicChannel) ctx.channel();
    }

    /** The handler that gives a new stream to its connection. */
    static ChannelInitializer<QuicStreamChannel> streamHandler() {
        return new ChannelInitializer<>() {
            @Override
            protected void initChannel(QuicStreamChannel stream) {
                stream.parent().pipeline().get(QuicConnection.class).onStream(stream);
            }
        };
    }

    private void onStream(QuicStreamChannel opened) {
        if (stream != null) {
            close();
            return;
        }
        stream = opened;
        opened.config().setAllowHalfClosure(false).setAllocator(transport.allocator());
        transport.prepare(opened, new GatheringWriter(opened), handshake);
        opened.pipeline().addFirst(backlog);
        var _ = opened.closeFuture().addListener(_ -> close());
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
        if (event instanceof QuicConnectionCloseEvent closed) {
            if (closed.isTlsError()) {
                int alert = QuicConnectionCloseEvent.extractTlsError(closed.error());
                handshake.onBroken(
                        new SSLHandshakeException(
                                alert == CERTIFICATE_REVOKED
                                        ? "the peer refuses the certificate: it is revoked"
                                        : "the peer refuses the certificate (alert "
                                                + alert
                                                + ")"));
            }
            close(); // The codec would wait for three round trips.
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        if (cause instanceof SSLException) {
            onBroken(cause);
        } else {
            // The codec closes the connection if the error is fatal.
            LOG.debug("error of a QUIC connection", cause);
        }
    }

    @Override
    public void channelUnregistered(ChannelHandlerContext ctx) {
        handshake.fail(RpcStatus.UNREACHABLE, ChannelFailures.CLOSED);
    }

    /** Tells the handshake or the link of a failure, and ends the connection. */
    void onBroken(Throwable cause) {
        SSLEngine engine = connection == null ? null : connection.sslEngine();
        Throwable refusal = engine == null ? null : QuicContexts.refusalOf(engine);
        if (stream == null) {
            handshake.onBroken(refusal == null ? cause : new SSLException(refusal));
        } else if (stream.isOpen()) {
            stream.pipeline().fireExceptionCaught(cause);
        }
        close();
    }

    /** Closes the connection and tells the peer. */
    void close() {
        if (connection != null) {
            var _ = connection.close();
        }
    }

    /**
     * Defers the close to a separate task, because inside a callback the codec would send nothing
     * and would free state that it is still using.
     */
    @Override
    public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
        if (ctx.channel().isOpen()) {
            ctx.executor()
                    .execute(
                            () -> {
                                var _ = ctx.close(promise);
                            });
        } else {
            promise.trySuccess();
        }
    }
}
