package org.keelfs.node.service;

import com.google.protobuf.ByteString;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FairBudget;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;

/**
 * Holds write data that was pushed ahead to this node until the matching WRITE arrives. A run is
 * stored under its client and the id of its push, and the tag in the WRITE later authenticates the
 * data. Thread-safe.
 */
public final class ParkedBytes {
    /**
     * Total budget for parked data. One client gets half of it, which is more than its pushes in
     * flight.
     */
    public static final long BYTES_MAX = 32 << 20;

    /**
     * How long unclaimed data is kept. A WRITE normally follows its push after one round trip, but
     * on a slow link it may be queued for seconds.
     */
    private static final long KEPT_MS = 30_000;

    /**
     * Limit on the data of WRITEs that are waiting for a sync, a copy or a reader thread. Writes
     * that carry their own data have the same limit.
     */
    private static final long WRITING_BYTES_MAX = RpcConfig.DEFAULT.incomingTotalBytesMax();

    private final FairBudget budget = new FairBudget(BYTES_MAX);
    private final FairBudget writing = new FairBudget(WRITING_BYTES_MAX);
    private final Map<RunName, ParkedRun> runs = new ConcurrentHashMap<>();
    private final long keptMs;

    private record RunName(ByteString subject, ByteString name) {}

    /**
     * @param taken completes when a WRITE takes the bytes, which cancels their timer
     */
    private record ParkedRun(PayloadBuffer bytes, CompletableFuture<Boolean> taken) {}

    public ParkedBytes() {
        this(KEPT_MS);
    }

    ParkedBytes(long keptMs) {
        this.keptMs = keptMs;
    }

    /**
     * Keeps the bytes until a WRITE names their id.
     *
     * @param subject of the client's certificate
     * @throws RpcException BUSY when the client's share is used up
     */
    void park(ByteString subject, ByteString id, PayloadBuffer bytes) {
        if (!budget.take(subject, bytes.length())) {
            throw new RpcException(RpcStatus.BUSY, "too many pushed bytes wait for their writes");
        }
        bytes.retain();
        var name = new RunName(subject, id);
        var run = new ParkedRun(bytes, new CompletableFuture<>());
        if (runs.putIfAbsent(name, run) != null) {
            free(name.subject, bytes);
            return;
        }
        var _ =
                run.taken
                        .completeOnTimeout(false, keptMs, TimeUnit.MILLISECONDS)
                        .thenRun(
                                () -> {
                                    if (runs.remove(name, run)) {
                                        free(name.subject, bytes);
                                    }
                                });
    }

    /**
     * Removes and returns the data with this id, or null if the client has pushed none. The caller
     * must later pass it to {@link #onAnswered}.
     *
     * @throws RpcException BUSY if too many of the client's writes are outstanding
     */
    @Nullable PayloadBuffer take(ByteString subject, ByteString name) {
        ParkedRun run = runs.remove(new RunName(subject, name));
        if (run == null) {
            return null;
        }
        run.taken.complete(true);
        budget.giveBack(subject, run.bytes.length());
        if (!writing.take(subject, run.bytes.length())) {
            run.bytes.release();
            throw new RpcException(RpcStatus.BUSY, "too many pushed writes are unanswered");
        }
        return run.bytes;
    }

    /** Releases bytes that a WRITE has taken. */
    void onAnswered(ByteString subject, PayloadBuffer bytes) {
        writing.giveBack(subject, bytes.length());
        bytes.release();
    }

    private void free(ByteString subject, PayloadBuffer bytes) {
        budget.giveBack(subject, bytes.length());
        bytes.release();
    }

    /** Returns the size in bytes of the parked runs. */
    public long bytes() {
        return budget.total();
    }
}
