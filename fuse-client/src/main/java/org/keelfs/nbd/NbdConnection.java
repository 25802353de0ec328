package org.keelfs.nbd;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the socket of one NBD client: runs the handshake, reads requests, starts their device
 * calls and writes the replies. Confined to the event loop.
 *
 * <p>Each request holds one buffer, from the arrival of its header until the socket has accepted
 * its reply. While no buffer is available, the socket is not read.
 */
final class NbdConnection extends ChannelInboundHandlerAdapter {
    private static final Logger LOG = LoggerFactory.getLogger(NbdConnection.class);

    /** The queue depth of the kernel's client. */
    private static final int REQUESTS_MAX = 128;

    /**
     * Buffer limit of one connection. It is a quarter of the budget, so that a client that reads no
     * replies does not block the others.
     */
    private static final int BYTES_MAX = 32 << 20;

    private final Channel channel;
    private final NbdExport export;
    private final NbdBudget budget;
    private final DeviceCalls calls;
    private final Supplier<CompletableFuture<?>> closedCalls;
    private final Runnable decoder = this::decode;
    private final CompletableFuture<Boolean> ended = new CompletableFuture<>();

    private ByteBuf input = Unpooled.EMPTY_BUFFER;
    private @Nullable NbdHandshake handshake;
    private @Nullable NbdTransmission transmission;

    /** A write whose payload has not arrived in full. */
    private @Nullable Incoming incoming;

    /** Number of device calls in progress, and of replies that the socket has not accepted yet. */
    private int inFlight;

    private int takenBytes;
    private boolean isInputOver;
    private boolean isEnding;

    /**
     * Completes when the device calls have finished for all connections that were closed by the end
     * of this one's handshake.
     */
    private final CompletableFuture<Boolean> predecessors = new CompletableFuture<>();

    private record Incoming(NbdRequest request, ByteBuf buffer) {}

    /**
     * @param closedCalls supplies a future that completes when all calls of closed connections have
     *     finished
     */
    NbdConnection(
            Channel channel,
            NbdExport export,
            NbdBudget budget,
            Executor executor,
            Supplier<CompletableFuture<?>> closedCalls) {
        this.closedCalls = closedCalls;
        this.channel = channel;
        this.export = export;
        this.budget = budget;
        this.calls = new DeviceCalls(executor);
    }

    /** Completes when the connection is closed and no call of it runs. */
    CompletableFuture<Boolean> ended() {
        return ended;
    }

    /** Completes when the calls of a closed connection have ended; at once for an open one. */
    CompletableFuture<Boolean> closedCalls() {
        return isEnding ? calls.idle() : CompletableFuture.completedFuture(true);
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        inFlight++;
        calls.start(this::askSize, _ -> channel.eventLoop().execute(this::onDone));
    }

    /**
     * Fetches the device's size and begins the handshake. Runs off the event loop, because it may
     * have to query a server.
     */
    private void askSize() {
        try {
            var begun = new NbdHandshake(export, export.device().size());
            channel.eventLoop()
                    .execute(
                            () -> {
                                handshake = begun;
                                var _ = channel.writeAndFlush(NbdHandshake.greeting());
                            });
        } catch (RuntimeException e) {
            LOG.warn("A client is turned away: {}", e.toString());
            channel.eventLoop().execute(this::abort);
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        var bytes = (ByteBuf) message;
        if (isEnding) {
            bytes.release();
            return;
        }
        input =
                ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(
                        channel.alloc(), input.discardSomeReadBytes(), bytes);
        decode();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof ChannelInputShutdownEvent) {
            onEndOfInput();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (cause instanceof IOException) {
            onEndOfInput();
        } else {
            LOG.error("A connection failed", cause);
            abort();
        }
    }

    /**
     * Aborts the connection at the end of its input, unless the input ends with a disconnect
     * request. A client may close right after that request, which may still be unprocessed.
     */
    private void onEndOfInput() {
        if (isEnding) {
            return;
        }
        isInputOver = true;
        int last = input.writerIndex() - NbdRequest.HEADER_BYTES;
        NbdRequest request =
                last < input.readerIndex()
                        ? null
                        : NbdRequest.read(input.slice(last, NbdRequest.HEADER_BYTES));
        if (request == null || request.type() != NbdRequest.DISCONNECT) {
            abort();
        }
    }

    private void decode() {
        if (isEnding) {
            return;
        }
        boolean needsInput = transmission != null || (handshake != null && negotiate(handshake));
        if (transmission != null) {
            needsInput = readRequests(transmission);
        }
        if (needsInput && isInputOver) {
            abort();
        }
        channel.config().setAutoRead(needsInput && !isEnding);
    }

    /** Processes handshake input, and returns whether the connection stays open. */
    private boolean negotiate(NbdHandshake negotiation) {
        ByteBuf replies = channel.alloc().buffer();
        NbdHandshake.Phase phase = negotiation.read(input, replies);
        var _ = channel.writeAndFlush(replies);
        if (phase == NbdHandshake.Phase.TRANSMISSION) {
            transmission = negotiation.transmission();
            var _ = closedCalls.get().thenRun(() -> predecessors.complete(true));
        } else if (phase == NbdHandshake.Phase.CLOSE) {
            finish();
        }
        return !isEnding;
    }

    /**
     * Starts requests until the input is exhausted or a limit is reached. Returns true if more
     * input is needed.
     */
    private boolean readRequests(NbdTransmission terms) {
        while (true) {
            if (incoming != null) {
                ByteBuf buffer = incoming.buffer();
                int missing = (int) incoming.request().length() - buffer.readableBytes();
                if (input.readableBytes() < missing) {
                    buffer.writeBytes(input);
                    return true;
                }
                start(terms, incoming.request(), buffer.writeBytes(input, missing));
                incoming = null;
            }
            if (!input.isReadable(NbdRequest.HEADER_BYTES)) {
                return true;
            }
            if (!readHeader(terms)) {
                return false;
            }
        }
    }

    /** Returns whether the request was accepted. At a limit, its header stays in the input. */
    private boolean readHeader(NbdTransmission terms) {
        int start = input.readerIndex();
        NbdRequest request = NbdRequest.read(input);
        if (request == null) {
            LOG.warn("A client broke the protocol. Its connection is closed.");
            abort();
            return false;
        }
        if (request.type() == NbdRequest.DISCONNECT) {
            finish();
            return false;
        }
        int bytes = NbdTransmission.bufferBytes(request);
        boolean fits =
                inFlight == 0 || (inFlight < REQUESTS_MAX && takenBytes + bytes <= BYTES_MAX);
        if (!fits || !budget.tryTake(bytes, decoder)) {
            input.readerIndex(start);
            return false;
        }
        takenBytes += bytes;
        ByteBuf buffer = channel.alloc().directBuffer(bytes, bytes);
        if (request.type() == NbdRequest.WRITE) {
            incoming = new Incoming(request, buffer);
        } else {
            start(terms, request, buffer);
        }
        return true;
    }

    private void start(NbdTransmission terms, NbdRequest request, ByteBuf buffer) {
        inFlight++;
        calls.start(
                () -> terms.answer(request, buffer, predecessors),
                hasReply -> channel.eventLoop().execute(() -> reply(buffer, hasReply)));
    }

    private void reply(ByteBuf buffer, boolean hasReply) {
        int bytes = buffer.maxCapacity();
        if (hasReply) {
            var _ =
                    channel.writeAndFlush(buffer)
                            .addListener(
                                    _ -> {
                                        release(bytes);
                                        onDone();
                                    });
        } else {
            buffer.release();
            release(bytes);
            abort();
            onDone();
        }
    }

    private void release(int bytes) {
        takenBytes -= bytes;
        budget.release(bytes);
    }

    private void onDone() {
        inFlight--;
        decode();
        maybeEnd();
    }

    /**
     * Accepts no more requests, and closes the connection once those in flight have been replied
     * to.
     */
    void finish() {
        if (!isEnding) {
            isEnding = true;
            channel.config().setAutoRead(false);
            budget.leaveQueue(decoder);
            input.release();
            input = Unpooled.EMPTY_BUFFER;
            if (incoming != null) {
                release(incoming.buffer().maxCapacity());
                incoming.buffer().release();
                incoming = null;
            }
        }
        maybeEnd();
    }

    /** Closes now, and interrupts the requests in flight. */
    void abort() {
        calls.cancel();
        finish();
        var _ = channel.close();
    }

    private void maybeEnd() {
        if (isEnding && inFlight == 0) {
            var _ = channel.close();
            ended.complete(true);
        }
    }
}
