package org.keelfs.it.system.host;

import io.netty.channel.AbstractServerChannel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelId;
import io.netty.channel.DefaultChannelConfig;
import io.netty.channel.EventLoop;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.security.cert.X509Certificate;
import org.jspecify.annotations.Nullable;

/** A listening socket of the {@link VirtualNetwork}. */
final class VirtualPort extends AbstractServerChannel {
    private final VirtualNetwork network;
    private final VirtualProcess process = SeededScheduler.process();
    private final ChannelConfig config = new DefaultChannelConfig(this);
    private final X509Certificate certificate;
    private @Nullable InetSocketAddress address;
    private boolean closed;

    VirtualPort(VirtualNetwork network, X509Certificate certificate) {
        this.network = network;
        this.certificate = certificate;
    }

    VirtualProcess process() {
        return process;
    }

    /** Creates the server's end of a new connection, and hands it to the server. */
    VirtualSocket accept() {
        var socket = new VirtualSocket(network, this, process, certificate);
        VirtualSockets.onEventLoop(
                this, () -> pipeline().fireChannelRead(socket).fireChannelReadComplete());
        return socket;
    }

    @Override
    protected ChannelId newId() {
        return VirtualSockets.NumberedId.next();
    }

    @Override
    public ChannelConfig config() {
        return config;
    }

    @Override
    public boolean isOpen() {
        return !closed;
    }

    @Override
    public boolean isActive() {
        return !closed && address != null;
    }

    @Override
    protected boolean isCompatible(EventLoop loop) {
        return true;
    }

    @Override
    protected @Nullable SocketAddress localAddress0() {
        return address;
    }

    @Override
    protected void doBind(SocketAddress wanted) throws BindException {
        var bound = (InetSocketAddress) wanted;
        if (!network.bind(bound.getPort(), this)) {
            throw new BindException("Address already in use");
        }
        address = bound;
    }

    @Override
    protected void doClose() {
        closed = true;
        network.unbind(this);
    }

    @Override
    protected void doBeginRead() {}
}
