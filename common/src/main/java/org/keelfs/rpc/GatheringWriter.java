package org.keelfs.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.CoalescingBufferQueue;

/**
 * Passes all bytes between two flushes to a QUIC stream in one write. Confined to the event loop.
 *
 * <p>The stream sends a packet for each write. It also calls itself writable when the first of
 * several queued writes is done, and that would end the back-pressure.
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
