package org.keelfs.rpc;

import io.netty.channel.Channel;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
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
    private volatile boolean closed;

    Acceptor(RpcTransport transport, RpcAuthority authority, RpcHandler handler) {
        this.transport = transport;
        this.authority = authority;
        this.handler = handler;
    }

    Greeting greetingOf(Channel channel) {
        connections.add(channel);
        var _ = channel.closeFuture().addListener(_ -> connections.remove(channel));
        if (closed) {
            var _ = channel.close();
        }
        return new Greeting(
                transport.config().connectTimeoutMs(),
                this::refusal,
                (_, identity) -> new Link(transport, channel, identity, authority, handler),
                new Greeting.Outcome() {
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

    private @Nullable String refusal(PeerIdentity identity) {
        return authority.allowsAny(identity.role())
                ? transport.revocations().refusal(identity)
                : "role %s of %s may not connect here"
                        .formatted(identity.role(), identity.commonName());
    }

    /** Closes all connections, also those that arrive later. */
    void close() {
        closed = true;
        for (Channel channel : connections.toArray(Channel[]::new)) {
            var _ = channel.close();
        }
    }
}
