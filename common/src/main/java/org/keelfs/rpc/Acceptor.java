package org.keelfs.rpc;

import io.netty.channel.Channel;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FairBudget;
import org.keelfs.base.Strangers;
import org.keelfs.security.tls.PeerIdentity;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Greets and keeps the connections of one port. Thread-safe. */
final class Acceptor {
    private static final Logger LOG = LoggerFactory.getLogger(Acceptor.class);

    private final RpcTransport transport;
    private final RpcAuthority authority;
    private final RpcHandler handler;
    private final Set<Channel> connections = ConcurrentHashMap.newKeySet();
    private final Strangers<Channel> strangers;
    private volatile boolean closed;

    Acceptor(RpcTransport transport, RpcAuthority authority, RpcHandler handler) {
        this.transport = transport;
        this.authority = authority;
        this.handler = handler;
        this.strangers = new Strangers<>(transport.budgets().strangersMax());
    }

    Handshake handshakeOf(Channel channel) {
        connections.add(channel);
        Channel displaced = strangers.add(channel, hostOf(channel));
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
                transport.config().connectTimeoutMs(),
                identity -> admit(channel, identity),
                (_, identity) -> new Link(transport, channel, identity, authority, handler),
                new Handshake.Outcome() {
                    @Override
                    public void onUp(Link link) {
                        LOG.debug("{} ({}) connected", link, link.role());
                    }

                    @Override
                    public void onFailure(RpcStatus status, String reason) {
                        String host = hostOf(channel);
                        if (reason.equals(ChannelFailures.CLOSED)) {
                            // `up` and the health checks of other programs only look whether the
                            // port is open.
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

    /** The address without the port, which differs with each connection. */
    private static String hostOf(Channel channel) {
        return channel.remoteAddress() instanceof InetSocketAddress address
                ? address.getHostString()
                : String.valueOf(channel.remoteAddress());
    }

    /** Returns why the peer is refused, or null. The connection counts for the peer from now on. */
    private @Nullable String admit(Channel channel, PeerIdentity identity) {
        String refusal = refusal(identity);
        if (refusal != null) {
            return refusal;
        }
        FairBudget budget = transport.budgets().connections();
        String subject = identity.subject();
        if (!budget.take(subject, 1)) {
            return identity.commonName() + " has too many connections to this server";
        }
        strangers.remove(channel);
        var _ = channel.closeFuture().addListener(_ -> budget.giveBack(subject, 1));
        return null;
    }

    private @Nullable String refusal(PeerIdentity identity) {
        return authority.allowsAny(identity.role())
                ? transport.revocations().refusal(identity)
                : "role %s of %s may not connect here"
                        .formatted(identity.role(), identity.commonName());
    }

    /** Closes all connections, also those that arrive later. */
    void close() {
        closed = true;
        disconnect();
    }

    /** Closes the present connections. */
    void disconnect() {
        for (Channel channel : connections.toArray(Channel[]::new)) {
            var _ = channel.close();
        }
    }
}
