package org.keelfs.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FairBudget;
import org.keelfs.buffer.BufferPool;
import org.keelfs.wire.FrameCodec;
import org.keelfs.wire.GarbledFrameException;

/**
 * Splits the incoming byte stream into frames and strips their length prefix. Confined to the event
 * loop.
 *
 * <p>A frame that lies within one received buffer becomes a slice of that buffer. A longer frame is
 * copied into a buffer of its own, so that the payload is contiguous. That buffer grows with the
 * bytes actually received, so that a peer cannot reserve memory merely by announcing a large
 * length.
 */
final class FrameDecoder extends ChannelInboundHandlerAdapter {
    /**
     * Buffers of at least this size come from the pool. For smaller ones, Netty's per-thread caches
     * are just as good.
     */
    private static final int POOLED_FROM_BYTES = 32 << 10;

    /** Maximum frame length until the handshake has completed. */
    private static final int HANDSHAKE_BYTES_MAX = 16 << 10;

    /** Initial buffer size for an incomplete frame. */
    private static final int FIRST_BYTES = 64 << 10;

    /**
     * A full buffer grows by this factor. After the first step it must hold 1 MiB of sector data
     * plus headers.
     */
    private static final int GROWTH = 20;

    private final FrameProgress progress = new FrameProgress();
    private final BufferPool pool;
    private final FairBudget unfinished;

    /** Subject of the peer's certificate, or null before the handshake. */
    private @Nullable String peer;

    private int lengthBytesSeen;
    private int length;
    private @Nullable ByteBuf partial;
    private boolean readSinceAsked;
    private int checksOfFrame;
    private boolean skipping;
    private Runnable onProgress = () -> {};

    FrameDecoder(BufferPool pool, FairBudget unfinished) {
        this.pool = pool;
        this.unfinished = unfinished;
    }

    /**
     * Allows frames of every length that {@link FrameCodec} allows.
     *
     * @param onProgress runs a few times a second while a frame arrives slowly
     */
    void onHandshakeDone(String subject, Runnable onProgress) {
        this.onProgress = onProgress;
        peer = subject;
    }

    /** Discards all further input until the channel is closed. */
    void skipRest() {
        skipping = true;
    }

    /**
     * Returns the handler that records read activity. It must precede the TLS handler, which passes
     * on only whole records: a starved TCP connection on a saturated link may need over ten seconds
     * for one record.
     */
    ChannelHandler activityHandler() {
        return new ChannelInboundHandlerAdapter() {
            @Override
            public void channelRead(ChannelHandlerContext ctx, Object message) {
                readSinceAsked = true;
                ctx.fireChannelRead(message);
            }
        };
    }

    /** Whether any bytes arrived since the last call of this method. */
    boolean takeActivity() {
        boolean read = readSinceAsked;
        readSinceAsked = false;
        return read;
    }

    /**
     * Counts a check for a stalled frame. Returns the number of checks since the current frame
     * began or last made progress, or 0 if no frame is incomplete.
     */
    int countCheckOfFrame() {
        return lengthBytesSeen == 0 ? 0 : ++checksOfFrame;
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
        var in = (ByteBuf) message;
        try {
            if (partial != null && !skipping && progress.add(in.readableBytes())) {
                checksOfFrame = 0;
                onProgress.run();
            }
            while (in.isReadable() && !skipping) {
                ByteBuf frame = next(ctx, in);
                if (frame != null) {
                    ctx.fireChannelRead(frame);
                }
            }
        } catch (IOException | GarbledFrameException e) {
            skipRest(); // The rest cannot be parsed.
            throw e;
        } finally {
            in.release();
        }
    }

    private @Nullable ByteBuf next(ChannelHandlerContext ctx, ByteBuf in)
            throws IOException, GarbledFrameException {
        if (partial == null) {
            while (lengthBytesSeen < FrameCodec.LENGTH_BYTES) {
                if (!in.isReadable()) {
                    return null;
                }
                length = length << 8 | in.readUnsignedByte();
                lengthBytesSeen++;
            }
            FrameCodec.checkLength(length);
            if (peer == null && length > HANDSHAKE_BYTES_MAX) {
                throw new GarbledFrameException("a handshake of " + length + " bytes");
            }
            if (in.readableBytes() >= length) {
                return finish(in.readRetainedSlice(length));
            }
            progress.begin();
        }
        while (in.isReadable()) {
            ByteBuf memory = partial;
            if (memory == null || !memory.isWritable()) {
                memory = grow(ctx);
            }
            memory.writeBytes(in, Math.min(memory.writableBytes(), in.readableBytes()));
            if (memory.writerIndex() == length) {
                giveBack(memory.capacity());
                return finish(memory);
            }
        }
        return null;
    }

    private ByteBuf grow(ChannelHandlerContext ctx) throws IOException {
        ByteBuf full = partial;
        int had = full == null ? 0 : full.capacity();
        int bytes = (int) Math.min(length, full == null ? FIRST_BYTES : (long) had * GROWTH);
        if (peer != null && !unfinished.take(peer, bytes - had)) {
            throw new IOException("the unfinished frames of this peer take too much memory");
        }
        ByteBuf memory = allocate(ctx, bytes);
        if (full != null) {
            memory.writeBytes(full);
            full.release();
        }
        partial = memory;
        return memory;
    }

    private void giveBack(int bytes) {
        if (peer != null) {
            unfinished.giveBack(peer, bytes);
        }
    }

    /**
     * Allocates large buffers from our own pool, which keeps blocks of this size for reuse. Netty's
     * pool would free them and zero new ones.
     */
    private ByteBuf allocate(ChannelHandlerContext ctx, int bytes) {
        var memory = bytes < POOLED_FROM_BYTES ? null : pool.tryAllocate(bytes);
        return memory == null
                ? ctx.alloc().directBuffer(bytes, bytes)
                : PayloadByteBuf.of(ctx.alloc(), memory).clear();
    }

    private ByteBuf finish(ByteBuf frame) {
        lengthBytesSeen = 0;
        length = 0;
        partial = null;
        checksOfFrame = 0;
        return frame;
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        if (partial != null) {
            giveBack(partial.capacity());
            partial.release();
            partial = null;
        }
    }
}
