package org.keelfs.client.vfs;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.wire.proto.MetadataProto.StatfsReply;

/**
 * Caches the cluster's free space, so that applications learn of ENOSPC despite write-back caching.
 * When space is short, close(2) and rename(2) store a file's data before they return. When no space
 * is left, write(2) itself fails, because shells ignore errors from close(2). Thread-safe.
 */
final class FreeSpace {
    /**
     * Free space below which space is considered short. It covers the write buffers of several
     * mounts and what they write while the cached figure ages.
     */
    private static final long SHORT_BYTES = 2L << 30;

    /**
     * Age at which the figure is requested again. Calls wait for the reply only if the figure is
     * twice as old.
     */
    private static final long VALID_NS = 1_000_000_000;

    /**
     * How long a call waits for the metadata server before it continues with the last known figure.
     */
    private static final long ANSWER_NS = 1_000_000_000;

    private record Question(long waitsUntilNs, long askedNs, CompletableFuture<?> answered) {}

    private final BooleanSupplier isWaitingForSpace;
    private final Supplier<CompletableFuture<StatfsReply>> statfs;
    private volatile @Nullable Question last;
    private volatile long freeBytes = Long.MAX_VALUE;

    /**
     * @param isWaitingForSpace whether the storage nodes have refused data for lack of space
     * @param statfs queries the metadata server without blocking
     */
    FreeSpace(BooleanSupplier isWaitingForSpace, Supplier<CompletableFuture<StatfsReply>> statfs) {
        this.isWaitingForSpace = isWaitingForSpace;
        this.statfs = statfs;
    }

    /** Returns whether space is short. Throws EINTR if the application is killed while waiting. */
    boolean isShort(Call call) {
        return isWaitingForSpace.getAsBoolean() || bytes(call, recent(VALID_NS)) < SHORT_BYTES;
    }

    /**
     * Returns whether df(1) shows no free space. Returns true only if the server confirms it,
     * because space may have been freed while the server was restarting.
     */
    boolean isGone(Call call) {
        if (bytes(call, recent(VALID_NS)) > 0) {
            return false;
        }
        call.beforeWait(WaitRank.SERVER);
        Question fresh = recent(0);
        // This may be a refresh in the background, for which nobody else waits.
        return bytes(call, fresh, fresh.askedNs + ANSWER_NS) == 0
                && fresh.answered.state() == Future.State.SUCCESS;
    }

    private long bytes(Call call, Question question) {
        return bytes(call, question, question.waitsUntilNs);
    }

    private long bytes(Call call, Question question, long waitsUntilNs) {
        long leftNs = waitsUntilNs - System.nanoTime();
        if (!question.answered.isDone() && leftNs > 0) {
            call.beforeWait(WaitRank.SERVER);
            try {
                var _ = question.answered.get(leftNs, TimeUnit.NANOSECONDS);
            } catch (InterruptedException e) {
                throw new FsException(Errno.EINTR, "interrupted waiting for the free space");
            } catch (ExecutionException | TimeoutException _) {
                // Use the last known figure.
            }
        }
        return freeBytes;
    }

    /**
     * Records the server's reply. A restarted server knows of no free space until the nodes report,
     * which must not be mistaken for a full cluster.
     */
    private void learn(StatfsReply reply) {
        freeBytes = Math.max(reply.getFreeBytes(), reply.getIncomplete() ? 1 : 0);
    }

    private Question recent(long ageMaxNs) {
        Question known = last;
        boolean stays =
                known != null
                        && (System.nanoTime() - known.askedNs < ageMaxNs
                                || !known.answered.isDone());
        return known != null && stays ? known : ask(known, ageMaxNs);
    }

    private synchronized Question ask(@Nullable Question old, long ageMaxNs) {
        Question known = last;
        if (known != null && !known.equals(old)) {
            return known;
        }
        long nowNs = System.nanoTime();
        boolean waits = old == null || nowNs - old.askedNs >= 2 * ageMaxNs;
        var answered = statfs.get().thenAccept(this::learn);
        var question = new Question(waits ? nowNs + ANSWER_NS : nowNs, nowNs, answered);
        last = question;
        return question;
    }
}
