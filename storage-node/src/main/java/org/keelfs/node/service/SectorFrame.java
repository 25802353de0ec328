package org.keelfs.node.service;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.LongConsumer;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.store.GroupCommit;
import org.keelfs.node.store.SegmentLog;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.ReplicaEffects;
import org.keelfs.register.ReplicaRecord;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.FrameCodec;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;

/**
 * The state of one frame (batch) of sector operations while the node processes it. It collects the
 * replies of the register state machine and the highest log position that they depend on, and then
 * replies to all operations together. Confined to the event loop until it waits for the log, and
 * afterwards to the thread that completes it. The state machine's request tokens are the indexes of
 * the operations.
 */
final class SectorFrame implements ReplicaEffects<Integer> {
    /** Heap bytes per run of a reply that is waiting for the log. */
    private static final int RUN_HEAP_BYTES = 100;

    private final RpcRequest request;
    private final ChunkIndex index;
    private final SegmentLog log;
    private final SectorOutcome[] answers;
    private final List<LocatedRead> reads = new ArrayList<>(0);
    private final BitSet salvaged = new BitSet(0);
    private final long arrivedNs = System.nanoTime();
    private long family;
    private long position;
    private int readBytes;
    private int stampRuns;
    private long spentNs;

    SectorFrame(RpcRequest request, ChunkIndex index, SegmentLog log, int operations) {
        this.request = request;
        this.index = index;
        this.log = log;
        this.answers = new SectorOutcome[operations];
    }

    @Override
    public long append(ReplicaRecord record) {
        return index.append(record, family);
    }

    /** Sets the chunk family for the next operation; 0 means that the chunk is its own family. */
    void setFamily(long family) {
        this.family = family;
    }

    @Override
    public void reply(Integer operation, RegisterReply reply, long needed) {
        answer(operation, new SectorOutcome.Replied(reply));
        position = Math.max(position, needed);
        if (reply instanceof RegisterReply.StampsAnswer answer) {
            stampRuns += answer.stamps().size();
        }
    }

    @Override
    public void replyValues(Integer operation, ChunkId chunk, SectorRun run, long needed) {
        position = Math.max(position, needed);
        var plan = LocatedRead.of(operation, chunk, run, index, log, salvaged.get(operation));
        if (plan == null) {
            reply(operation, new RegisterReply.Refused(RegisterReply.Reason.DAMAGED), needed);
        } else {
            reads.add(plan);
            readBytes += plan.bytes();
            stampRuns += plan.holeCount();
        }
    }

    /**
     * Marks an operation as part of healing, so that it returns the good sectors even if others are
     * damaged.
     */
    void salvage(int operation) {
        salvaged.set(operation);
    }

    void answer(int operation, SectorOutcome answer) {
        answers[operation] = answer;
    }

    int operationCount() {
        return answers.length;
    }

    /** The name in the certificate of the sender. */
    String caller() {
        return request.callerName();
    }

    /** Adds to the time spent on this frame's operations, and returns the total. */
    long addTime(long ns) {
        spentNs += ns;
        return spentNs;
    }

    /** Returns the position up to which the log must be durable before the reply is sent. */
    long position() {
        return position;
    }

    /** Bytes that still have to be read from the log. */
    int readBytes() {
        return readBytes;
    }

    /**
     * Charges the memory of the replies to the caller. Throws BUSY if the caller's budget is
     * exceeded.
     */
    void reserve() {
        if (stampRuns > 0) {
            request.reserve((long) stampRuns * RUN_HEAP_BYTES);
        }
    }

    /** Returns whether the replies so far are too long for one frame. */
    boolean isTooLong() {
        return readBytes + (long) stampRuns * RegisterCodec.RUN_BYTES_MAX
                > FrameCodec.FRAME_BYTES_MAX;
    }

    /**
     * Reads the data from the log and sends the reply.
     *
     * @param readNs receives the duration of each read
     */
    void complete(BufferPool pool, GroupCommit commit, LongConsumer readNs) {
        var memory = new ArrayList<PayloadBuffer>(reads.size());
        try {
            for (var plan : reads) {
                long beganNs = System.nanoTime();
                var fetched = plan.fetch(pool, index);
                readNs.accept(System.nanoTime() - beganNs);
                memory.add(fetched.memory());
                answer(plan.operation(), new SectorOutcome.Replied(fetched.reply()));
            }
            var reply = RegisterCodec.encodeReplies(Arrays.asList(answers));
            boolean crowded = commit.isCrowded() || pool.bytesInUse() > pool.budgetBytes() / 2;
            request.reply(
                    reply.message().toBuilder()
                            .setCrowded(crowded)
                            .setHeldUs(microsSince(arrivedNs))
                            .build(),
                    reply.payload());
        } catch (BudgetExceededException e) {
            request.fail(RpcStatus.BUSY, String.valueOf(e.getMessage()));
        } catch (RuntimeException e) {
            request.fail(RpcStatus.FAILED, "reading sectors failed: " + e);
            throw e;
        } finally {
            memory.forEach(PayloadBuffer::release);
            reads.forEach(LocatedRead::release);
        }
    }

    /** Fails the whole frame. */
    void abandon(RpcStatus status, String message) {
        reads.forEach(LocatedRead::release);
        request.fail(status, message);
    }

    /** Returns the elapsed microseconds for the field {@code held_us} of a reply. */
    static int microsSince(long beganNs) {
        return Math.clamp((System.nanoTime() - beganNs) / 1_000, 0, Integer.MAX_VALUE);
    }
}
