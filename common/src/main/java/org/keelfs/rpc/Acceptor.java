package org.keelfs.rpc;

import io.netty.channel.Channel;
import io.netty.handler.codec.quic.QuicChannel;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FairBudget;
import org.keelfs.base.UnauthenticatedPeers;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Accepts the incoming connections of one port. It starts a {@link Handshake} for each, which
 * rejects peers with a wrong role, a revoked certificate or too many connections. It also tracks
 * the open connections, so that they can be closed together. Thread-safe.
 */
final class Acceptor {
    private static final Logger LOG = LoggerFactory.getLogger(Acceptor.class);

    /** Part of the protocol: peers recognize the connection limit by this text. */
    static final String AT_LIMIT = " has too many connections to this server";

    private final RpcTransport transport;
    private final RpcAccessPolicy authority;
    private final RpcHandler handler;
    private final Set<Channel> connections = ConcurrentHashMap.newKeySet();
    private final UnauthenticatedPeers<Channel> strangers;
    private volatile boolean closed;

    Acceptor(RpcTransport transport, RpcAccessPolicy authority, RpcHandler handler) {
        this.transport = transport;
        this.authority = authority;
        this.handler = handler;
        this.strangers = new UnauthenticatedPeers<>(transport.budgets().strangersMax());
    }

    /**
     * @param channel a TCP connection or a QUIC connection
     */
    Handshake handshakeOf(Channel channel) {
        String host = hostOf(channel);
        connections.add(channel);
        Channel displaced = strangers.add(channel, host);
        if (displaced != null) {
            var _ = displaced.close();
        }
        var _ =
                channel.closeFuture()
                        .addListener(
                                _ -> {
                                    connections.remove(channel);
                                    strangers.remove(channel);
                                });
        if (closed) {
            var _ = channel.close();
        }
        return new Handshake(
                transport,
                transport.config().connectTimeoutMs(),
                identity -> admit(channel, identity),
                (stream, identity) -> new Link(transport, stream, identity, authority, handler),
                new Handshake.Outcome() {
                    @Override
                    public void onUp(Link link) {
                        LOG.debug("{} ({}) connected", link, link.role());
                    }

                    @Override
                    public void onFailure(RpcStatus status, String reason) {
                        if (ChannelFailures.isDeparture(reason)) {
                            // `up` and external health checks only test whether the port is open.
                            LOG.debug("{} went away before TLS", host);
                            return;
                        }
                        transport
                                .peerLog()
                                .say(
                                        List.of(host, reason),
                                        "refused a connection from " + host + ": " + reason);
                    }
                });
    }

    /**
     * Returns the peer's address without the port, because the port differs with each connection.
     */
    private static String hostOf(Channel channel) {
        var peer = Handshake.addressOf(channel);
        return peer instanceof InetSocketAddress address
                ? address.getHostString()
                : String.valueOf(peer);
    }

    /**
     * Returns the reason for refusing the peer, or null if it is admitted. An admitted connection
     * counts against the peer's connection budget until it closes.
     */
    private @Nullable String admit(Channel channel, PeerIdentity identity) {
        String refusal = refusal(identity);
        if (refusal != null) {
            return refusal;
        }
        PeerBudgets budgets = transport.budgets();
        FairBudget budget =
                channel instanceof QuicChannel ? budgets.quicConnections() : budgets.connections();
        String subject = identity.subject();
        if (!budget.take(subject, 1)) {
            return identity.commonName() + AT_LIMIT;
        }
        strangers.remove(channel);
        var _ = channel.closeFuture().addListener(_ -> budget.giveBack(subject, 1));
        return null;
    }

    /** Returns whether clients may connect to this port. Only clients use QUIC. */
    boolean takesClients() {
        return authority.allowsAny(Role.CLIENT);
    }

    private @Nullable String refusal(PeerIdentity identity) {
        return authority.allowsAny(identity.role())
                ? transport.revocations().refusal(identity)
                : "role %s of %s may not connect here"
                        .formatted(identity.role(), identity.commonName());
    }

    /** Closes all connections, including those that arrive later. */
    void close() {
        closed = true;
        disconnect();
    }

    /** Closes the connections that are currently open. */
    void disconnect() {
        for (Channel channel : connections.toArray(Channel[]::new)) {
            var _ = channel.close();
        }
    }
}
