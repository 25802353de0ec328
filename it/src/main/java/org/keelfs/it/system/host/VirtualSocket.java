package org.keelfs.it.system.host;

import static org.keelfs.it.system.host.VirtualSockets.onEventLoop;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.AbstractChannel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelId;
import io.netty.channel.ChannelMetadata;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelConfig;
import io.netty.channel.EventLoop;
import java.io.ByteArrayOutputStream;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.security.cert.X509Certificate;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** One end of a connection in the {@link VirtualNetwork}. */
final class VirtualSocket extends AbstractChannel {
    /** A sender blocks while its peer has more than this many unread bytes. */
    private static final int WINDOW_BYTES = 2 << 20;

    /** The shortest retransmission timeout of Linux. */
    private static final long RETRANSMISSION_NS = 200 * MS;

    private static final ChannelMetadata METADATA = new ChannelMetadata(false);

    /**
     * @param bytes empty for the end of the connection
     */
    private record Segment(long dueNs, byte[] bytes) {}

    private final VirtualNetwork network;
    private final VirtualProcess process;
    private final X509Certificate certificate;
    private final SocketAddress address;
    private final ChannelConfig config = new DefaultChannelConfig(this);
    private final ArrayDeque<Segment> incoming = new ArrayDeque<>();
    private @Nullable VirtualSocket peer;
    private long unreadBytes;
    private boolean connected;
    private boolean closed;
    private boolean wasReset;
    private boolean delivering;
    private boolean waitsForWindow;

    /**
     * @param port the port that accepted the connection; null for the connecting end
     */
    VirtualSocket(
            VirtualNetwork network,
            @Nullable VirtualPort port,
            VirtualProcess process,
            X509Certificate certificate) {
        super(port);
        this.network = network;
        this.process = process;
        this.certificate = certificate;
        this.connected = port != null;
        this.address =
                port != null
                        ? port.localAddress()
                        : new InetSocketAddress(
                                InetAddress.getLoopbackAddress(),
                                20_000 + network.nextChannelNumber() % 40_000);
        network.add(this);
    }

    VirtualProcess process() {
        return process;
    }

    VirtualHost host() {
        return process.host();
    }

    X509Certificate peerCertificate() {
        return peer().certificate;
    }

    private VirtualSocket peer() {
        return Objects.requireNonNull(peer);
    }

    /** Ends the connection, loses the bytes in flight, and returns a description of it. */
    String reset() {
        for (VirtualSocket end : List.of(this, peer())) {
            end.incoming.clear();
            end.wasReset = false;
            end.enqueue(new byte[0]);
            end.wasReset = true;
        }
        return "between " + host() + " and " + peer().host();
    }

    private void dial(int portNumber, ChannelPromise promise) {
        if (closed || !process.isAlive()) {
            return;
        }
        VirtualPort port = network.port(portNumber);
        VirtualHost server = network.hostOf(portNumber);
        if (server != null && (network.drops(host(), server) || network.drops(server, host()))) {
            network.after(S, () -> dial(portNumber, promise));
        } else if (port == null) {
            onEventLoop(this, () -> promise.tryFailure(new ConnectException("Connection refused")));
        } else {
            peer = port.accept();
            peer.peer = this;
            onEventLoop(this, () -> onConnected(promise));
        }
    }

    private void onConnected(ChannelPromise promise) {
        if (!closed) {
            connected = true;
            promise.trySuccess();
            pipeline().fireChannelActive();
        }
    }

    @Override
    protected void doWrite(ChannelOutboundBuffer outgoing) {
        var bytes = new ByteArrayOutputStream();
        while (outgoing.current() instanceof ByteBuf piece) {
            waitsForWindow = peer().unreadBytes + bytes.size() > WINDOW_BYTES;
            if (waitsForWindow) {
                break;
            }
            bytes.writeBytes(ByteBufUtil.getBytes(piece));
            outgoing.remove();
        }
        if (bytes.size() > 0) {
            peer().enqueue(bytes.toByteArray());
        }
    }

    private void enqueue(byte[] bytes) {
        if (closed || wasReset) {
            return;
        }
        long dueNs = VirtualTime.now() + network.delayNs();
        if (!incoming.isEmpty()) {
            dueNs = Math.max(dueNs, incoming.getLast().dueNs);
        }
        // The link carries 1 GB/s. The length is rounded, so that small differences, such as those
        // between paths, do not change the timing.
        incoming.add(new Segment(dueNs + (bytes.length & -(1 << 14)), bytes));
        unreadBytes += bytes.length;
        doBeginRead();
    }

    @Override
    protected void doBeginRead() {
        if (!delivering
                && !incoming.isEmpty()
                && isRegistered()
                && isActive()
                && config.isAutoRead()) {
            delivering = true;
            network.after(incoming.getFirst().dueNs - VirtualTime.now(), this::arrive);
        }
    }

    private void arrive() {
        if (closed) {
            return;
        }
        if (network.loses(peer().host(), host())) {
            network.after(RETRANSMISSION_NS, this::arrive);
        } else {
            // A paused process must not get what is sent after its peer has been cut off.
            long arrivedNs = VirtualTime.now();
            onEventLoop(this, () -> deliver(arrivedNs));
        }
    }

    private void deliver(long arrivedNs) {
        boolean ended = false;
        while (!ended
                && !incoming.isEmpty()
                && incoming.getFirst().dueNs <= arrivedNs
                && config.isAutoRead()) {
            byte[] bytes = incoming.remove().bytes;
            unreadBytes -= bytes.length;
            ended = bytes.length == 0;
            if (!ended) {
                pipeline().fireChannelRead(alloc().directBuffer(bytes.length).writeBytes(bytes));
            }
        }
        pipeline().fireChannelReadComplete();
        if (ended) {
            unsafe().close(voidPromise());
        }
        if (peer().waitsForWindow) {
            peer().waitsForWindow = false;
            onEventLoop(peer(), peer().unsafe()::flush);
        }
        delivering = false;
        doBeginRead();
    }

    @Override
    protected void doClose() {
        closed = true;
        network.sockets().remove(this);
        incoming.clear();
        if (peer != null) {
            peer.enqueue(new byte[0]);
        }
    }

    @Override
    protected AbstractUnsafe newUnsafe() {
        return new AbstractUnsafe() {
            @Override
            public void connect(SocketAddress remote, SocketAddress local, ChannelPromise promise) {
                int port = ((InetSocketAddress) remote).getPort();
                network.after(4 * network.delayNs(), () -> dial(port, promise));
            }
        };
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
    public ChannelMetadata metadata() {
        return METADATA;
    }

    @Override
    public boolean isOpen() {
        return !closed;
    }

    @Override
    public boolean isActive() {
        return connected && !closed;
    }

    @Override
    protected boolean isCompatible(EventLoop loop) {
        return true;
    }

    @Override
    protected SocketAddress localAddress0() {
        return address;
    }

    @Override
    protected @Nullable SocketAddress remoteAddress0() {
        return peer == null ? null : peer.address;
    }

    @Override
    protected void doBind(SocketAddress local) {}

    @Override
    protected void doDisconnect() {
        doClose();
    }
}
