package org.keelfs.rpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.util.collection.LongObjectHashMap;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.ThrottledLog;
import org.keelfs.base.TransferProgress;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.FrameCodec;
import org.keelfs.wire.GarbledFrameException;
import org.keelfs.wire.proto.RpcProto.RpcHeader;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An established connection over which both sides can make calls. It matches replies to calls,
 * dispatches requests to the handler, applies back-pressure, and detects a dead peer with pings.
 * Confined to its event loop, except for the methods marked "any thread".
 */
final class Link extends ChannelInboundHandlerAdapter implements RpcPeer {
    /*
     * Sending: frames queue here while the channel is not writable. They are not encrypted yet, so
     * they can be dropped when their deadline passes. Frames that are ready together are flushed
     * together. Back-pressure: each side limits the bytes of its own outstanding calls, and
     * replies BUSY when the peer exceeds a second limit. Neither side ever stops reading, so
     * replies, cancellations and pings always get through, and two sides that call each other
     * cannot deadlock.
     */
    private static final Logger LOG = LoggerFactory.getLogger(Link.class);

    /** Checks without any received byte after which the peer counts as dead. */
    private static final int MISSED_CHECKS_MAX = 3;

    /** Checks within which an incomplete frame must make progress, a minute by default. */
    private static final int FRAME_CHECKS_MAX = 20;

    /**
     * Refusals take memory too, so a connection is closed when more than this many times {@link
     * RpcConfig#incomingCallsMax} replies are queued for a peer that does not read them.
     */
    private static final int UNREAD_FACTOR = 2;

    /**
     * New requests get BUSY once less than this remains of the peer's reply budget, because calls
     * that are already running still need memory for their replies.
     */
    private static final int REPLIES_RESERVE_BYTES = 2 * FrameCodec.FRAME_BYTES_MAX;

    /** A frame may take a packet of its own, so it wears the keys like this many further bytes. */
    private static final int PACKET_BYTES = 1_200;

    private final Channel channel;
    private final RpcConfig config;
    private final RpcStatistics statistics;
    private final FrameDecoder decoder;
    private final PeerIdentity identity;
    private final ByteString subject;
    private final String address;
    private final RpcAccessPolicy authority;
    private final RpcHandler handler;
    private final ThrottledLog log;
    private final PeerBudgets budgets;
    private final boolean checked;

    private final CallFactory outgoing;
    private final AtomicLong replyBytes = new AtomicLong();
    private final AtomicLong keyBytes = new AtomicLong();
    private final ProgressMark progress = new ProgressMark();
    private final ProgressMark progressOfProcess;

    /** Frames to write. A supplier returns null if its caller has given up. */
    private final ArrayDeque<Supplier<@Nullable EncodedFrame>> ready = new ArrayDeque<>();

    private final LongObjectHashMap<RpcCall> calls = new LongObjectHashMap<>();
    private final LongObjectHashMap<IncomingCall> incoming = new LongObjectHashMap<>();
    private long incomingBytes;
    private boolean writing;
    private boolean writesSoon;
    private volatile boolean closed;
    private boolean wroteSinceCheck;
    private int missedChecks;
    private @Nullable ScheduledFuture<?> checks;
    private String closeReason = "connection closed by the peer";

    Link(
            RpcTransport transport,
            Channel channel,
            PeerIdentity identity,
            RpcAccessPolicy authority,
            RpcHandler handler) {
        this.channel = channel;
        this.config = transport.config();
        this.statistics = transport.statistics();
        this.identity = identity;
        this.subject = ByteString.fromHex(identity.subject());
        this.address = String.valueOf(Handshake.addressOf(channel)).replaceFirst("^.*/", "");
        this.outgoing = new CallFactory(transport, channel.eventLoop(), toString());
        this.authority = authority;
        this.handler = handler;
        this.decoder = channel.pipeline().get(FrameDecoder.class);
        this.log = transport.peerLog();
        this.budgets = transport.budgets();
        this.checked = transport.checks(identity.role());
        this.progressOfProcess = transport.progressMark();
        decoder.onHandshakeDone(identity.subject(), this::onSlowFrame);
        transport.revocations().onUp(this);
    }

    // ---- any thread ----

    ByteBufAllocator allocator() {
        return channel.alloc();
    }

    PeerBudgets budgets() {
        return budgets;
    }

    /** Returns the result of {@link RpcTransport#checks} for the peer's role. */
    boolean isChecked() {
        return checked;
    }

    /** Returns the transfer progress of long frames in either direction. */
    TransferProgress progress() {
        return progress;
    }

    void tellProgress(long id) {
        onLoop(() -> sendProgress(id));
    }

    /**
     * Returns how many times the keys have protected {@link RpcConfig#keyBytesMax}. Only a new
     * connection replaces them, because Netty can start a key update in neither BoringSSL nor
     * quiche.
     */
    long wear() {
        return keyBytes.get() / config.keyBytesMax();
    }

    boolean isClosed() {
        return closed;
    }

    @Override
    public Role role() {
        return identity.role();
    }

    @Override
    public String commonName() {
        return identity.commonName();
    }

    @Override
    public PeerIdentity identity() {
        return identity;
    }

    @Override
    public ByteString subject() {
        return subject;
    }

    @Override
    public String address() {
        return address;
    }

    @Override
    public void onClose(Runnable action) {
        var _ = channel.closeFuture().addListener(_ -> action.run());
    }

    @Override
    public String toString() {
        return identity.commonName() + "@" + address;
    }

    @Override
    public CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        return outgoing.send(method, body, payload, timeoutMs, _ -> {}, this::submit);
    }

    @Override
    public <Q extends Message> void tell(Rpc<Q, ?> method, Q body) {
        if (replyBytes.get() <= config.replyBytesMax()) {
            RpcHeader header = outgoing.header(method, body).setNoReply(true).build();
            var frame = counted(EncodedFrame.of(allocator(), header, body, List.of()));
            statistics.onCall(method);
            onLoop(() -> send(frame));
        }
    }

    /** Sends a call that belongs to this connection's event loop. */
    void submit(RpcCall call) {
        onLoop(() -> takeRequest(call));
    }

    void answer(IncomingCall call, EncodedFrame frame) {
        var reply = counted(frame);
        onLoop(
                () -> {
                    end(call);
                    send(reply);
                });
    }

    /** Counts a frame against the limit for replies, until the frame is written. */
    private Supplier<@Nullable EncodedFrame> counted(EncodedFrame frame) {
        replyBytes.addAndGet(frame.length());
        return () -> {
            replyBytes.addAndGet(-frame.length());
            return frame;
        };
    }

    /** Ends a call without a reply, because its caller is no longer waiting. */
    void abandon(IncomingCall call) {
        onLoop(() -> end(call));
    }

    void close(String reason) {
        try {
            channel.eventLoop()
                    .execute(
                            () -> {
                                closeReason = reason;
                                var _ = channel.close();
                            });
        } catch (RejectedExecutionException e) {
            LOG.debug("{}: the event loop has ended", this, e);
        }
    }

    private void onLoop(Runnable task) {
        try {
            channel.eventLoop().execute(task);
        } catch (RejectedExecutionException e) {
            // The transport is closed and its event loop has ended. This thread does the loop's
            // work.
            task.run();
        }
    }

    // ---- event loop: out ----

    private void takeRequest(RpcCall call) {
        if (closed) {
            call.fail(RpcStatus.UNREACHABLE, closeReason);
        } else if (!call.isSettled()) {
            call.onLink(this);
            calls.put(call.id(), call);
            call.watch();
            send(call::takeFrame);
        }
    }

    private void end(IncomingCall call) {
        if (incoming.remove(call.id()) != null) {
            incomingBytes -= call.frameLength();
            statistics.onRequestEnd(call.frameLength());
        }
    }

    /**
     * Queues a frame. The write is deferred, so that it is batched with frames from the tasks
     * already queued on the event loop.
     */
    private void send(Supplier<@Nullable EncodedFrame> frame) {
        ready.add(frame);
        if (!writesSoon) {
            writesSoon = true;
            onLoop(
                    () -> {
                        writesSoon = false;
                        writeReady();
                    });
        }
    }

    private void writeReady() {
        if (writing) {
            return;
        }
        writing = true;
        try {
            boolean more = true;
            while (more) {
                boolean wrote = false;
                while ((closed || channel.isWritable()) && !ready.isEmpty()) {
                    wrote |= write(ready.remove().get());
                }
                if (wrote) {
                    channel.flush();
                }
                more = wrote && !ready.isEmpty() && channel.isWritable();
            }
        } finally {
            writing = false;
        }
    }

    /** Returns whether there was a frame to write. */
    private boolean write(@Nullable EncodedFrame frame) {
        if (frame == null) {
            return false;
        }
        if (closed) {
            frame.release();
            return false;
        }
        frame.writeTo(channel);
        wroteSinceCheck = true;
        statistics.onFrameOut(frame.length());
        keyBytes.addAndGet(frame.length() + PACKET_BYTES);
        return true;
    }

    /** Returns whether any outgoing call still awaits its reply. */
    boolean hasCalls() {
        return !calls.isEmpty();
    }

    void forget(RpcCall call) {
        calls.remove(call.id());
    }

    void sendCancel(long id) {
        sendControl(RpcHeader.newBuilder().setKind(RpcHeader.Kind.CANCEL).setId(id).build());
    }

    /**
     * Sends a PROGRESS frame unless other frames are queued. In that case the peer either sees
     * those arrive or is not reading at all.
     */
    private void sendProgress(long id) {
        if (ready.isEmpty()) {
            sendControl(RpcHeader.newBuilder().setKind(RpcHeader.Kind.PROGRESS).setId(id).build());
        }
    }

    private void sendControl(RpcHeader header) {
        if (!closed) {
            EncodedFrame frame = EncodedFrame.of(allocator(), header);
            send(() -> frame);
        }
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) {
        if (channel.isWritable()) {
            writeReady();
        }
    }

    // ---- event loop: in ----

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
        var frame = (ByteBuf) message;
        statistics.onFrameIn(frame.readableBytes());
        keyBytes.addAndGet(frame.readableBytes() + PACKET_BYTES);
        try {
            onFrame(frame);
        } finally {
            frame.release();
        }
    }

    private void onFrame(ByteBuf bytes) throws GarbledFrameException {
        var frame = FrameCodec.decode(bytes.nioBuffer());
        RpcHeader header = frame.header();
        switch (header.getKind()) {
            case REQUEST -> onRequest(bytes, frame);
            case REPLY -> onReply(bytes, frame);
            case CANCEL -> onCancel(header.getId());
            case PROGRESS -> onProgress(header.getId());
            case PING -> {} // These frames have no content. Their arrival is enough.
            case HELLO, NONE, UNRECOGNIZED ->
                    throw new GarbledFrameException(
                            "unexpected frame of kind " + header.getKindValue());
        }
    }

    private void onRequest(ByteBuf bytes, FrameCodec.Frame frame) throws GarbledFrameException {
        long id = frame.header().getId();
        Rpc<?, ?> method = Rpcs.withNumber(frame.header().getMethod());
        if (incoming.containsKey(id)) {
            throw new GarbledFrameException("two requests with id " + id);
        }
        if (method == null || !authority.allows(role(), method)) {
            var name = method == null ? "call " + frame.header().getMethod() : method.name();
            statistics.onRefused();
            String why = method == null ? "unknown to this release" : "not for role " + role();
            warn(name, "refused " + name + " of " + this + ": " + why);
            refuse(id, RpcStatus.REFUSED, name + " is " + why);
            return;
        }
        int length = bytes.readableBytes();
        if (isOverloadedBy(length)) {
            statistics.onBusy();
            refuse(id, RpcStatus.BUSY, "too much is unanswered on this connection");
            return;
        }
        long timeoutMs = Integer.toUnsignedLong(frame.header().getTimeoutMs());
        var call =
                new IncomingCall(
                        this,
                        id,
                        method,
                        bodyOf(bytes, frame),
                        payloadOf(bytes, frame),
                        System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMs),
                        length);
        if (frame.header().getNoReply()) {
            call.onCancel();
        }
        incoming.put(id, call);
        incomingBytes += length;
        statistics.onRequest(length);
        try {
            handler.onRequest(call);
        } catch (RpcException e) {
            call.fail(e.status(), String.valueOf(e.getMessage()));
        } catch (RuntimeException e) {
            String more = log.admit(List.of(identity.fingerprint(), method));
            if (more != null) {
                LOG.error("{} of {} failed{}", method, this, more, e);
            }
            call.fail(RpcStatus.FAILED, method + " failed: " + e);
        }
    }

    private boolean isOverloadedBy(int length) {
        boolean tooManyBytes =
                incomingBytes > 0 && incomingBytes + length > config.incomingBytesMax();
        return tooManyBytes
                || (statistics.unansweredBytes() > config.incomingTotalBytesMax()
                        && incomingBytes > 0)
                || incoming.size() + ready.size() >= config.incomingCallsMax()
                || replyBytes.get() > config.replyBytesMax()
                || (checked && !budgets.replies().hasCapacity(subject, REPLIES_RESERVE_BYTES));
    }

    /**
     * Ends the current burst of reads. A burst may contain 70,000 small calls, and other
     * connections would have to wait for all of them.
     */
    private void letOthersRead() {
        if (channel.config().isAutoRead()) {
            channel.config().setAutoRead(false);
            onLoop(() -> channel.config().setAutoRead(true));
        }
    }

    private void refuse(long id, RpcStatus status, String text) {
        letOthersRead();
        if (ready.size() > UNREAD_FACTOR * config.incomingCallsMax()) {
            closeAs("sends calls and does not read the replies");
            return;
        }
        EncodedFrame frame = IncomingCall.failure(this, id, status, text);
        send(() -> frame);
    }

    private void onReply(ByteBuf bytes, FrameCodec.Frame frame) throws GarbledFrameException {
        RpcHeader header = frame.header();
        RpcCall call = calls.get(header.getId());
        if (call == null) {
            return; // The caller cancelled the call, or its deadline passed.
        }
        if (header.getStatus() == RpcStatus.OK.ordinal()) {
            call.complete(
                    new RpcReply(
                            ByteBuffer.wrap(bodyOf(bytes, frame)),
                            payloadOf(bytes, frame),
                            checked));
            return;
        }
        int status = header.getStatus();
        if (status < 0 || status >= RpcStatus.values().length) {
            throw new GarbledFrameException("reply with status " + status);
        }
        call.fail(RpcStatus.values()[status], FrameCodec.errorOf(header));
    }

    /**
     * Reports to the sender that its long frame is still arriving. Only the receiver can see this,
     * because the sender's socket buffer accepts megabytes at once.
     */
    private void onSlowFrame() {
        onProgress(0);
        sendProgress(0);
    }

    private void onProgress(long id) {
        RpcCall call = calls.get(id);
        if (call != null) {
            call.onProgress();
        } else if (id == 0) {
            progress.note();
            if (role() != Role.CLIENT) { // A slow mount says nothing about a server's uplink.
                progressOfProcess.note();
            }
        }
    }

    private void onCancel(long id) {
        IncomingCall call = incoming.get(id);
        if (call != null) {
            call.onCancel();
        }
    }

    private static byte[] bodyOf(ByteBuf bytes, FrameCodec.Frame frame) {
        var body = new byte[frame.bodyLength()];
        bytes.getBytes(bytes.readerIndex() + frame.bodyOffset(), body);
        return body;
    }

    private static PayloadBuffer payloadOf(ByteBuf bytes, FrameCodec.Frame frame) {
        return frame.payloadLength() == 0
                ? PayloadBuffer.EMPTY
                : new FramePayload(
                        bytes.retainedSlice(
                                bytes.readerIndex() + frame.payloadOffset(),
                                frame.payloadLength()));
    }

    // ---- event loop: lifecycle ----

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        statistics.onConnect();
        checks =
                channel.eventLoop()
                        .scheduleWithFixedDelay(
                                this::checkAlive,
                                config.pingMs(),
                                config.pingMs(),
                                TimeUnit.MILLISECONDS);
    }

    /**
     * Sends a PING if this side has sent nothing for a while, and closes the connection if the peer
     * has been unresponsive for too long. Each side pings regardless of what it receives, so a lack
     * of traffic means a dead peer or a network failure, never a slow link that is busy in the
     * other direction. The method counts checks instead of elapsed time, so that a process that was
     * itself paused does not consider its peers dead.
     */
    private void checkAlive() {
        if (!wroteSinceCheck) {
            sendControl(RpcHeader.newBuilder().setKind(RpcHeader.Kind.PING).build());
        }
        wroteSinceCheck = false;
        if (decoder.countCheckOfFrame() > FRAME_CHECKS_MAX) {
            closeAs("has not finished a frame in " + config.pingMs() * FRAME_CHECKS_MAX + " ms");
            return;
        }
        if (decoder.takeActivity()) {
            missedChecks = 0;
            return;
        }
        missedChecks++;
        if (missedChecks >= MISSED_CHECKS_MAX) {
            closeAs("has sent nothing for " + config.pingMs() * MISSED_CHECKS_MAX + " ms");
        }
    }

    private void closeAs(String reason) {
        warn(reason, this + " " + reason + ": closing the connection");
        closeReason = "the peer " + reason;
        // Closing may take seconds. Discard further input, because a flooding peer would otherwise
        // trigger another close with each call.
        decoder.skipRest();
        var _ = channel.close();
    }

    /** Logs a warning, rate-limited per fault across all connections with the same certificate. */
    private void warn(String fault, String line) {
        log.say(List.of(identity.fingerprint(), fault), line);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        Throwable root = ChannelFailures.rootOf(cause);
        closeReason = ChannelFailures.describe(cause);
        String fault = root.getClass().getName();
        if (root instanceof GarbledFrameException) {
            warn(
                    fault,
                    this + " sent nonsense (" + root.getMessage() + "): closing the connection");
        } else if (!ChannelFailures.isDeparture(closeReason)) {
            warn(fault, "connection with " + this + " broke: " + closeReason);
        }
        var _ = ctx.close();
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        closed = true;
        statistics.onDisconnect();
        if (checks != null) {
            checks.cancel(false);
        }
        for (IncomingCall call : incoming.values()) {
            call.onCancel();
            statistics.onRequestEnd(call.frameLength());
        }
        incoming.clear();
        writeReady();
        for (RpcCall call : calls.values().toArray(RpcCall[]::new)) {
            call.fail(RpcStatus.UNREACHABLE, closeReason);
        }
    }
}
