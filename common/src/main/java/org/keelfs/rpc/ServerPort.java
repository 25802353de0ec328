package org.keelfs.rpc;

import io.netty.channel.Channel;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;

/** A port that listens, and its connections. Thread-safe. */
final class ServerPort implements RpcServer {
    private final RpcTransport transport;
    private final Acceptor acceptor;
    private final Channel listening;

    ServerPort(RpcTransport transport, InetSocketAddress address, Acceptor acceptor)
            throws IOException {
        var bound =
                transport
                        .serverBootstrap(acceptor::handshakeOf)
                        .bind(address)
                        .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            // One exception type for all failures of the transport: the command line recognises it.
            var failure =
                    new BindException(
                            "cannot listen on %s: %s"
                                    .formatted(
                                            Endpoints.of(
                                                    address.getHostString(), address.getPort()),
                                            reason(bound.cause())));
            failure.initCause(bound.cause());
            throw failure;
        }
        this.transport = transport;
        this.acceptor = acceptor;
        this.listening = bound.channel();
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
    }

    @Override
    public String toString() {
        return "server on " + listening.localAddress();
    }
}
