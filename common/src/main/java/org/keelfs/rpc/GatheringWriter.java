package org.keelfs.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.CoalescingBufferQueue;

/**
 * Coalesces all writes between two flushes into one write to a QUIC stream. Confined to the event
 * loop.
 *
 * <p>This is needed because the stream sends a packet for each write. It also reports itself as
 * writable as soon as the first of several queued writes is done, which would defeat back-pressure.
 */
final class GatheringWriter extends ChannelOutboundHandlerAdapter {
    private final CoalescingBufferQueue unflushed;

    GatheringWriter(Channel stream) {
        this.unflushed = new CoalescingBufferQueue(stream);
    }

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
        unflushed.add((ByteBuf) message, promise);
    }

    @Override
    public void flush(ChannelHandlerContext ctx) {
        if (!unflushed.isEmpty()) {
            ChannelPromise written = ctx.newPromise();
            var _ =
                    ctx.writeAndFlush(
                            unflushed.remove(unflushed.readableBytes(), written), written);
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        flush(ctx);
    }
}
