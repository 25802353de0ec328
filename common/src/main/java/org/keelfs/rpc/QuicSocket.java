package org.keelfs.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.channel.socket.DatagramPacket;
import io.netty.channel.unix.Errors;
import io.netty.channel.unix.SegmentedDatagramPacket;
import io.netty.handler.codec.quic.QuicCodecBuilder;
import io.netty.handler.codec.quic.QuicCongestionControlAlgorithm;
import io.netty.handler.codec.quic.SegmentedDatagramPacketAllocator;
import io.netty.util.ReferenceCountUtil;
import java.net.InetSocketAddress;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The handler between a UDP socket and the QUIC codec, with the settings that both ends share. The
 * codec ignores failed sends; this handler reports them. Confined to the event loop.
 */
final class QuicSocket extends ChannelDuplexHandler {
    /** Fits the smallest MTU of IPv6, and so passes tunnels without path MTU discovery. */
    private static final int DATAGRAM_BYTES = 1232;

    /** Datagrams in one system call (GSO). Together they stay below 64 KiB. */
    private static final int SEGMENTS_MAX = 48;

    /** The kernel joins received datagrams up to this size (GRO). */
    private static final int READ_BYTES = 64 << 10;

    /**
     * Maximum number of datagrams read in a row, before acknowledgements are sent and other sockets
     * get their turn.
     */
    private static final int READS_MAX = 128;

    /**
     * Socket buffer size, enough for 30 ms at 1 Gbit/s. The kernel caps it at net.core.rmem_max and
     * wmem_max.
     */
    private static final int BUFFER_BYTES = 4 << 20;

    /**
     * Initial flow control window. The codec doubles it, up to 16 MiB, as long as it limits the
     * throughput.
     */
    private static final int WINDOW_BYTES = 1 << 20;

    private static final int EPERM = -1;
    private static final int EIO = -5;
    private static final int ENOBUFS = -105;

    private final Consumer<Throwable> onBroken;
    private final ChannelFutureListener onSent = sent -> onSent(sent.cause());
    private boolean segments = true;

    /**
     * @param onBroken called when the peer's port is closed or the local address has disappeared
     */
    QuicSocket(
            EpollDatagramChannel socket, ByteBufAllocator allocator, Consumer<Throwable> onBroken) {
        this.onBroken = onBroken;
        try {
            socket.config().setUdpGro(true);
        } catch (ChannelException _) {
            // Linux has GRO since 5.0. QUIC works without it, and a server must start for TCP.
        }
        socket.config()
                .setAllocator(allocator)
                .setReceiveBufferSize(BUFFER_BYTES)
                .setSendBufferSize(BUFFER_BYTES)
                .setRecvByteBufAllocator(
                        new FixedRecvByteBufAllocator(READ_BYTES).maxMessagesPerRead(READS_MAX))
                .setWriteBufferWaterMark(new WriteBufferWaterMark(BUFFER_BYTES / 2, BUFFER_BYTES));
    }

    /**
     * Sets the transport parameters. There is no idle timeout, because {@link Link} detects an
     * unresponsive peer. BBR is used because it has twelve times the throughput of CUBIC with 20 ms
     * of latency and 2 % loss.
     */
    static <B extends QuicCodecBuilder<B>> B configure(B codec) {
        return codec.congestionControlAlgorithm(QuicCongestionControlAlgorithm.BBR)
                .maxSendUdpPayloadSize(DATAGRAM_BYTES)
                .initialMaxData(WINDOW_BYTES)
                .initialMaxStreamDataBidirectionalLocal(WINDOW_BYTES)
                .initialMaxStreamDataBidirectionalRemote(WINDOW_BYTES);
    }

    /**
     * Returns an allocator that builds GSO packets for as long as the network device accepts them.
     */
    SegmentedDatagramPacketAllocator segmentation() {
        return new SegmentedDatagramPacketAllocator() {
            @Override
            public int maxNumSegments() {
                return segments && EpollDatagramChannel.isSegmentedDatagramPacketSupported()
                        ? SEGMENTS_MAX
                        : 0;
            }

            @Override
            public DatagramPacket newPacket(ByteBuf bytes, int segmentBytes, InetSocketAddress to) {
                return new SegmentedDatagramPacket(bytes, segmentBytes, to);
            }
        };
    }

    /**
     * Drops the packet if the send queue is full, as a router does. Responses to unauthenticated
     * peers could otherwise consume unlimited memory.
     */
    @Override
    public void write(ChannelHandlerContext ctx, Object packet, ChannelPromise promise) {
        if (ctx.channel().isWritable()) {
            var _ = ctx.write(packet, promise.unvoid().addListener(onSent));
        } else {
            ReferenceCountUtil.release(packet);
            promise.trySuccess();
        }
    }

    private void onSent(@Nullable Throwable failure) {
        int errno = failure instanceof Errors.NativeIoException e ? e.expectedErr() : 0;
        if (errno == EIO) {
            segments = false; // Before Linux 6.11, GSO needs a device that computes checksums.
        } else if (failure != null && errno != EPERM && errno != ENOBUFS) {
            // EPERM and ENOBUFS mean only that a firewall or a queue on this host dropped one
            // packet.
            onBroken.accept(failure);
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        onBroken.accept(cause);
    }
}
