package org.keelfs.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import java.util.ArrayDeque;

/**
 * Feeds long frames to TLS in pieces, as fast as the socket accepts them. Confined to the event
 * loop.
 *
 * <p>TLS encrypts everything it has at each flush. Whole frames would be evicted from the CPU cache
 * before the socket copies them, and Netty would repeatedly allocate and zero arena chunks for
 * them. The channel is not writable while pieces are queued here, so {@link Link} holds further
 * frames back.
 */
final class PacedWriter extends ChannelDuplexHandler {
    /** Bytes between two flushes. Their TLS records fit into an L2 cache. */
    static final int PIECE_BYTES = 256 << 10;

    private final ArrayDeque<Unwritten> waiting = new ArrayDeque<>();
    private int unflushedBytes;
    private boolean passing;

    private record Unwritten(ByteBuf bytes, ChannelPromise promise) {}

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
        waiting.add(new Unwritten((ByteBuf) message, promise));
        pass(ctx);
    }

    @Override
    public void flush(ChannelHandlerContext ctx) {
        unflushedBytes = 0;
        ctx.flush();
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) {
        if (passing) {
            return; // The loop in pass() continues, and further frames must wait for it.
        }
        if (!waiting.isEmpty()) {
            pass(ctx);
            flush(ctx);
        }
        ctx.fireChannelWritabilityChanged();
    }

    private void pass(ChannelHandlerContext ctx) {
        if (passing) {
            return;
        }
        passing = true;
        try {
            while (!waiting.isEmpty()
                    && (ctx.channel().isWritable() || !ctx.channel().isActive())) {
                passPiece(ctx);
                if (unflushedBytes >= PIECE_BYTES || !ctx.channel().isWritable()) {
                    flush(ctx);
                }
            }
        } finally {
            passing = false;
        }
    }

    private void passPiece(ChannelHandlerContext ctx) {
        Unwritten first = waiting.getFirst();
        // A short remainder is sent with the preceding piece.
        boolean isLast = first.bytes.readableBytes() <= PIECE_BYTES + PIECE_BYTES / 4;
        ByteBuf piece =
                isLast ? waiting.remove().bytes : first.bytes.readRetainedSlice(PIECE_BYTES);
        unflushedBytes += piece.readableBytes();
        var _ = ctx.write(piece, isLast ? first.promise : ctx.voidPromise());
    }

    /** Sends the replies that were written before the close, and then closes. */
    @Override
    public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
        passAll(ctx);
        var _ = ctx.close(promise);
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        passAll(ctx);
        ctx.fireChannelInactive();
    }

    private void passAll(ChannelHandlerContext ctx) {
        if (!waiting.isEmpty()) {
            while (!waiting.isEmpty()) {
                passPiece(ctx);
            }
            flush(ctx);
        }
    }
}
