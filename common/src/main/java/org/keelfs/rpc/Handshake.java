package org.keelfs.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicStreamChannel;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.net.SocketAddress;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Objects;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.KnownRelease;
import org.keelfs.base.Release;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.wire.FrameCodec;
import org.keelfs.wire.GarbledFrameException;
import org.keelfs.wire.proto.RpcProto.RpcHeader;

/**
 * Sets up a new connection: it waits for TLS, checks the peer's role, and exchanges one HELLO with
 * the peer to compare protocol versions. On success, a {@link Link} replaces it in the pipeline.
 * Confined to the event loop.
 *
 * <p>In TLS 1.3 a client considers itself connected before the server has checked its certificate.
 * Only the server's HELLO tells the client that it was accepted.
 */
final class Handshake extends ChannelInboundHandlerAdapter {
    /** Version of the protocol. A release that changes a message or a call raises this number. */
    static final int VERSION = KnownRelease.CURRENT.protocol();

    /** The oldest protocol version that this build supports: that of the previous release. */
    static final int OLDEST_VERSION = KnownRelease.PREVIOUS.protocol();

    /** Prefix for a refusal reason that came from the peer. */
    static final String PEER_REFUSES = "the peer refuses: ";

    static final String LATE = "no handshake in time";

    /** Receives the result of the handshake. Exactly one of the two methods is called, once. */
    interface Outcome {
        void onUp(Link link);

        /** The handshake failed and the channel is being closed. */
        void onFailure(RpcStatus status, String reason);
    }

    private final RpcTransport transport;
    private final long timeoutMs;
    private final Function<PeerIdentity, @Nullable String> refusal;
    private final BiFunction<Channel, PeerIdentity, Link> linkOf;
    private final Outcome outcome;
    private @Nullable PeerIdentity identity;
    private @Nullable ScheduledFuture<?> timeout;
    private @Nullable Channel channel;
    private boolean finished;
    private boolean up;

    /**
     * @param refusal returns why a peer is refused, or null when it may connect
     * @param linkOf makes the handler of the connection
     */
    Handshake(
            RpcTransport transport,
            long timeoutMs,
            Function<PeerIdentity, @Nullable String> refusal,
            BiFunction<Channel, PeerIdentity, Link> linkOf,
            Outcome outcome) {
        this.transport = transport;
        this.timeoutMs = timeoutMs;
        this.refusal = refusal;
        this.linkOf = linkOf;
        this.outcome = outcome;
    }

    /** The address of the peer of a TCP connection, a QUIC connection or its stream. */
    static @Nullable SocketAddress addressOf(Channel channel) {
        return switch (channel) {
            case QuicStreamChannel stream -> addressOf(stream.parent());
            case QuicChannel quic -> quic.remoteSocketAddress();
            default -> channel.remoteAddress();
        };
    }

    /**
     * Starts the handshake timeout. For QUIC this is called before there is a stream.
     *
     * @param connection is closed if the handshake fails
     * @param late the failure reason to report on a timeout
     */
    void begin(Channel connection, String late) {
        channel = connection;
        timeout =
                connection
                        .eventLoop()
                        .schedule(
                                () -> fail(RpcStatus.UNREACHABLE, late),
                                timeoutMs,
                                TimeUnit.MILLISECONDS);
    }

    /** The name in the peer's certificate. Empty before it is checked. */
    String peerName() {
        return identity == null ? "" : identity.commonName();
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        if (channel == null) {
            begin(ctx.channel(), LATE);
        }
        channel = ctx.channel();
    }

    /** A QUIC stream opens after the TLS handshake. */
    @Override
    public void channelActive(ChannelHandlerContext ctx) {
        if (ctx.channel() instanceof QuicStreamChannel) {
            onTlsHandshake(ctx);
        }
        ctx.fireChannelActive();
    }

    /**
     * Cancels the timeout. This is also called for refused connections, which never become active.
     */
    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        if (timeout != null) {
            timeout.cancel(false);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
        if (event instanceof SslHandshakeCompletionEvent handshake) {
            if (handshake.isSuccess()) {
                onTlsHandshake(ctx);
            } else {
                onBroken(handshake.cause());
            }
        }
        ctx.fireUserEventTriggered(event);
    }

    private void onTlsHandshake(ChannelHandlerContext ctx) {
        String reason;
        try {
            X509Certificate certificate = transport.peerCertificate(ctx.channel());
            certificate.checkValidity(); // TLS does not check the certificate of a resumed session.

            identity = PeerIdentity.of(certificate);
            reason = refusal.apply(identity);
        } catch (SSLPeerUnverifiedException | CertificateException e) {
            reason = "no usable certificate: " + e.getMessage();
        }
        var hello =
                RpcHeader.newBuilder()
                        .setKind(RpcHeader.Kind.HELLO)
                        .setVersion(VERSION)
                        .setOldestVersion(mustBeUpgradedFirst() ? VERSION : OLDEST_VERSION);
        if (reason == null) {
            EncodedFrame.of(ctx.alloc(), hello.build()).writeTo(ctx.channel());
            ctx.flush();
            return;
        }
        hello.setStatus(RpcStatus.REFUSED.ordinal()).setError(reason);
        EncodedFrame.of(ctx.alloc(), hello.build()).writeTo(ctx.channel());
        ctx.flush();
        fail(RpcStatus.REFUSED, reason);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
        if (up) {
            // A frame that follows the HELLO in the same read belongs to the Link, which is now in
            // the pipeline.
            ctx.fireChannelRead(message);
            return;
        }
        var bytes = (ByteBuf) message;
        if (finished) {
            bytes.release();
            return;
        }
        try {
            onHello(ctx, FrameCodec.decode(bytes.nioBuffer()).header());
        } finally {
            bytes.release();
        }
    }

    private void onHello(ChannelHandlerContext ctx, RpcHeader hello) throws GarbledFrameException {
        if (identity == null || hello.getKind() != RpcHeader.Kind.HELLO) {
            throw new GarbledFrameException("no handshake");
        }
        if (hello.getStatus() != RpcStatus.OK.ordinal()) {
            String reason = FrameCodec.errorOf(hello);
            // The connection limit is temporary, so callers should wait. With BUSY the peer would
            // be considered usable.
            fail(
                    reason.endsWith(Acceptor.AT_LIMIT) ? RpcStatus.UNREACHABLE : RpcStatus.REFUSED,
                    PEER_REFUSES + reason);
        } else if (hello.getVersion() < OLDEST_VERSION) {
            fail(
                    RpcStatus.REFUSED,
                    "it runs %s, which is too old for %s: upgrade its host. To skip a release, stop the cluster first"
                            .formatted(
                                    KnownRelease.ofProtocol(hello.getVersion()),
                                    KnownRelease.CURRENT.version()));
        } else if (hello.getVersion() < VERSION && mustBeUpgradedFirst()) {
            // The upgrade of the peer ends this, so a daemon waits as in an outage.
            fail(
                    RpcStatus.UNREACHABLE,
                    "it runs %s, %s %s"
                            .formatted(
                                    KnownRelease.ofProtocol(hello.getVersion()),
                                    Release.UPGRADE_FIRST,
                                    KnownRelease.CURRENT.version()));
        } else if (hello.getOldestVersion() > VERSION) {
            fail(
                    RpcStatus.REFUSED,
                    "it needs a later release than %s: upgrade this host"
                            .formatted(KnownRelease.CURRENT.version()));
        } else {
            Link link = linkOf.apply(ctx.channel(), identity);
            finish();
            up = true;
            ctx.pipeline().addLast(link);
            outcome.onUp(link);
        }
    }

    private boolean mustBeUpgradedFirst() {
        return identity != null && transport.needsUpgraded(identity.role());
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        ctx.fireChannelReadComplete();
        if (up) {
            ctx.pipeline().remove(this);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        fail(RpcStatus.UNREACHABLE, "connection closed before the handshake");
        ctx.fireChannelInactive();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        if (up) {
            ctx.fireExceptionCaught(cause);
        } else {
            onBroken(cause);
        }
    }

    /** Calls {@link #fail} with the status and reason that match the exception. */
    void onBroken(Throwable cause) {
        var status =
                ChannelFailures.isAboutCertificates(cause)
                        ? RpcStatus.REFUSED
                        : RpcStatus.UNREACHABLE;
        fail(status, ChannelFailures.describe(cause));
    }

    /**
     * Fails the handshake and closes its connection. Does nothing if the handshake has already
     * finished.
     */
    void fail(RpcStatus status, String reason) {
        if (!finished) {
            finish();
            var _ = Objects.requireNonNull(channel).close();
            outcome.onFailure(status, reason);
        }
    }

    /** Whether the outcome is decided. */
    boolean isFinished() {
        return finished;
    }

    private void finish() {
        finished = true;
        if (timeout != null) {
            timeout.cancel(false);
        }
    }
}
