package org.keelfs.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicConnectionStats;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.FairBudget;

/**
 * Closes a QUIC connection whose peer sends far more bytes than its stream delivers. Flow control
 * does not bound this memory, because it counts stream offsets, whereas the codec buffers a whole
 * frame for a single new byte after a gap (RFC 9000, section 21.7). Confined to the event loop.
 */
final class QuicBacklog extends ChannelInboundHandlerAdapter {
    /** 1.5 times the largest flow control window. */
    private static final long BYTES_MAX = 24 << 20;

    /**
     * Headers and acknowledgements add at most the reciprocal of this to the bytes of a stream,
     * plus {@code MESSAGE_BYTES} for a short message.
     */
    private static final int OVERHEAD_SHARE = 8;

    private static final int MESSAGE_BYTES = 256;

    private static final long INTERVAL_MS = 100;

    private long explainedBytes;

    /** The bytes that this connection currently charges to the budget of its port. */
    private long heldBytes;

    private String holder = "";

    /** The budget for the backlogs of one port. One certificate gets half of it at most. */
    static FairBudget newBudget() {
        return new FairBudget(8 * BYTES_MAX);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        if (message instanceof ByteBuf bytes) {
            explainedBytes +=
                    bytes.readableBytes() + bytes.readableBytes() / OVERHEAD_SHARE + MESSAGE_BYTES;
        }
        ctx.fireChannelRead(message);
    }

    /**
     * Returns whether the backlog is too large, given the total bytes of all datagrams of the
     * connection so far. A peer cannot save up unused allowance for later.
     *
     * @param peer the name in the certificate
     */
    boolean isExceeded(FairBudget budget, String peer, long receivedBytes, long sentBytes) {
        long withoutAcks = receivedBytes - sentBytes / OVERHEAD_SHARE;
        explainedBytes = Math.min(explainedBytes, withoutAcks);
        budget.giveBack(holder, heldBytes);
        holder = peer;
        heldBytes = withoutAcks - explainedBytes;
        boolean hasCapacity =
                heldBytes <= QuicPort.HANDSHAKE_BYTES_MAX || budget.hasCapacity(holder, heldBytes);
        budget.takeAnyway(holder, heldBytes);
        return heldBytes > BYTES_MAX || !hasCapacity;
    }

    /** Checks the backlog periodically until the connection closes. */
    void watch(QuicChannel connection, Handshake handshake, FairBudget budget) {
        Runnable look =
                () -> {
                    if (connection.isActive()
                            && connection.collectStats().getNow()
                                    instanceof QuicConnectionStats stats
                            && isExceeded(
                                    budget,
                                    handshake.peerName(),
                                    stats.recvBytes(),
                                    stats.sentBytes())) {
                        var _ = connection.close();
                    }
                };
        var looks =
                connection
                        .eventLoop()
                        .scheduleWithFixedDelay(
                                look, INTERVAL_MS, INTERVAL_MS, TimeUnit.MILLISECONDS);
        var _ =
                connection
                        .closeFuture()
                        .addListener(
                                _ -> {
                                    looks.cancel(false);
                                    budget.giveBack(holder, heldBytes);
                                });
    }
}
