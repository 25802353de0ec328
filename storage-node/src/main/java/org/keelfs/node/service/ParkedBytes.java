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
 * Pushed runs that wait for their WRITE. A run is kept under its client and the id of its push. The
 * tag in the WRITE then proves the bytes. Thread-safe.
 */
public final class ParkedBytes {
    /** One client gets half of this, which is more than its pushes in flight. */
    public static final long BYTES_MAX = 32 << 20;

    /** A WRITE follows its push after a round trip. On a slow link it may queue for seconds. */
    private static final long KEPT_MS = 30_000;

    /**
     * Bytes of WRITEs that wait for a sync, a copy or a reader. Direct frames have the same limit.
     */
    private static final long WRITING_BYTES_MAX = RpcConfig.DEFAULT.incomingTotalBytesMax();

    private final FairBudget budget = new FairBudget(BYTES_MAX);
    private final FairBudget writing = new FairBudget(WRITING_BYTES_MAX);
    private final Map<RunName, ParkedRun> runs = new ConcurrentHashMap<>();
    private final long keptMs;

    private record RunName(ByteString subject, ByteString name) {}

    /**
     * @param taken completes when a WRITE takes the bytes, which ends their timer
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
     * Takes out the bytes of this id, until {@link #onAnswered}. Null: the client has pushed none.
     *
     * @throws RpcException BUSY when too many writes of the client are unanswered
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

    /** Memory of the runs that wait. */
    public long bytes() {
        return budget.total();
    }
}
