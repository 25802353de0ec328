package org.keelfs.it.system.host;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelId;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.local.LocalIoHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.security.cert.X509Certificate;
import org.keelfs.rpc.SecureSockets;

/**
 * Connections in memory, without TLS: each end simply knows the certificate of the other.
 *
 * @param certificate that this process presents
 */
record VirtualSockets(VirtualNetwork network, X509Certificate certificate)
        implements SecureSockets {

    /** Netty's own IDs depend on the real host and process. */
    record NumberedId(int number) implements ChannelId {
        static NumberedId next() {
            return new NumberedId(SeededScheduler.active().network().nextChannelNumber());
        }

        @Override
        public String asShortText() {
            return Integer.toString(number);
        }

        @Override
        public String asLongText() {
            return asShortText();
        }

        @Override
        public int compareTo(ChannelId other) {
            return Integer.compare(number, ((NumberedId) other).number);
        }
    }

    /** Runs a task on the channel's event loop, unless its process is shutting down. */
    static void onEventLoop(Channel channel, Runnable task) {
        if (!channel.eventLoop().isShuttingDown()) {
            channel.eventLoop().execute(task);
        }
    }

    @Override
    public IoHandlerFactory ioHandlers() {
        return LocalIoHandler.newFactory();
    }

    @Override
    public Channel newSocket() {
        return new VirtualSocket(network, null, SeededScheduler.process(), certificate);
    }

    @Override
    public ServerChannel newServerSocket() {
        return new VirtualPort(network, certificate);
    }

    @Override
    public ChannelHandler secure(Channel socket, boolean accepted) {

        return new ChannelInboundHandlerAdapter() {
            @Override
            public void channelActive(ChannelHandlerContext context) {
                context.fireChannelActive();
                context.fireUserEventTriggered(SslHandshakeCompletionEvent.SUCCESS);
            }
        };
    }

    @Override
    public X509Certificate peerCertificate(Channel socket) {
        return ((VirtualSocket) socket).peerCertificate();
    }
}
