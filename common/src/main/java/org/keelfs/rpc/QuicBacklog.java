package org.keelfs.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicConnectionStats;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.FairBudget;

/**
 * Ends a connection that sends much more than its stream delivers. Flow control counts offsets, but
 * the codec keeps a whole frame for one new byte behind a gap (RFC 9000, section 21.7). Confined to
 * the event loop.
 */
final class QuicBacklog extends ChannelInboundHandlerAdapter {
    /** The largest window of flow control, and half as much again. */
    private static final long BYTES_MAX = 24 << 20;

    /**
     * Headers and acknowledgements take this part of the bytes of a stream at most, and this much
     * for a short message.
     */
    private static final int OVERHEAD_SHARE = 8;

    private static final int MESSAGE_BYTES = 256;

    private static final long INTERVAL_MS = 100;

    private long explainedBytes;

    /** What this connection counts in the budget of its port. */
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
     * Takes the bytes of all datagrams of the connection so far. A peer saves no credit for later.
     *
     * @param peer the name in the certificate
     */
    boolean isExceeded(FairBudget budget, String peer, long receivedBytes, long sentBytes) {
        long withoutAcks = receivedBytes - sentBytes / OVERHEAD_SHARE;
        explainedBytes = Math.min(explainedBytes, withoutAcks);
        budget.giveBack(holder, heldBytes);
        holder = peer;
        heldBytes = withoutAcks - explainedBytes;
        boolean hasRoom =
                heldBytes <= QuicPort.HANDSHAKE_BYTES_MAX || budget.hasRoom(holder, heldBytes);
        budget.takeAnyway(holder, heldBytes);
        return heldBytes > BYTES_MAX || !hasRoom;
    }

    /** Looks at the connection until it ends. */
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
