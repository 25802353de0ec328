package org.keelfs.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.Random;
import org.junit.jupiter.api.Test;

class PacedWriterTest {
    private static final int FRAME_BYTES = 8 * PacedWriter.PIECE_BYTES;
    private final byte[] bytes = new byte[FRAME_BYTES];
    private final ByteBuf frame = Unpooled.wrappedBuffer(bytes);
    private final FullSocket socket = new FullSocket();
    private final EmbeddedChannel channel = new EmbeddedChannel(socket, new PacedWriter());

    /** Takes bytes only when it is told to. */
    private static final class FullSocket extends ChannelOutboundHandlerAdapter {
        private boolean full = true;

        @Override
        public void flush(ChannelHandlerContext ctx) {
            if (!full) {
                ctx.flush();
            }
        }
    }

    @Test
    void aFrameWaitsUnencryptedUntilTheSocketHasRoom() {
        new Random(1).nextBytes(bytes);
        ChannelFuture written = channel.writeAndFlush(frame);
        assertEquals(FRAME_BYTES - PacedWriter.PIECE_BYTES, frame.readableBytes());
        assertFalse(channel.isWritable());
        socket.full = false;
        var _ = channel.flush();
        channel.runPendingTasks();
        assertTrue(written.isSuccess());
        ByteBuf all = Unpooled.buffer();
        for (ByteBuf piece = channel.readOutbound();
                piece != null;
                piece = channel.readOutbound()) {
            all.writeBytes(piece);
            piece.release();
        }
        assertEquals(Unpooled.wrappedBuffer(bytes), all);
        assertEquals(0, frame.refCnt());
    }

    @Test
    void aBrokenConnectionReleasesTheRestAndEndsItsWrite() {
        ChannelFuture written = channel.writeAndFlush(frame);
        var _ = channel.pipeline().firstContext().close();
        channel.runPendingTasks();
        assertTrue(written.isDone() && !written.isSuccess());
        assertEquals(0, frame.refCnt());
    }
}
