package org.keelfs.client.vfs;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.data.FileData;
import org.keelfs.wire.proto.MetadataProto.StatfsReply;

/**
 * Tells whether space is short. close(2) and rename(2) then store a file's bytes before they
 * answer, so that its program gets ENOSPC. Thread-safe.
 */
final class FreeSpace {
    /** The write buffers of several mounts, and what they write while the figure gets old. */
    private static final long SHORT_BYTES = 2L << 30;

    private static final long VALID_NS = 1_000_000_000;

    /** Programs go on with the last figure when the metadata server is away. */
    private static final long ANSWER_NS = 1_000_000_000;

    private record Question(long askedNs, CompletableFuture<?> answered) {}

    private final FileData data;
    private final Supplier<CompletableFuture<StatfsReply>> statfs;
    private @Nullable Question last;
    private volatile long freeBytes = Long.MAX_VALUE;

    /**
     * @param statfs asks the metadata server, and does not wait
     */
    FreeSpace(FileData data, Supplier<CompletableFuture<StatfsReply>> statfs) {
        this.data = data;
        this.statfs = statfs;
    }

    /** Asks the server once a second at most. EINTR when the program is killed. */
    boolean isShort(Call call) {
        if (data.isWaitingForSpace()) {
            return true;
        }
        Question question = recent();
        long leftNs = question.askedNs + ANSWER_NS - System.nanoTime();
        if (!question.answered.isDone() && leftNs > 0) {
            call.beforeWait();
            try {
                var _ = question.answered.get(leftNs, TimeUnit.NANOSECONDS);
            } catch (InterruptedException e) {
                throw new FsException(Errno.EINTR, "interrupted waiting for the free space");
            } catch (ExecutionException | TimeoutException _) {
                // The last figure counts.
            }
        }
        return freeBytes < SHORT_BYTES;
    }

    private synchronized Question recent() {
        long nowNs = System.nanoTime();
        if (last == null || (last.answered.isDone() && nowNs - last.askedNs > VALID_NS)) {
            last =
                    new Question(
                            nowNs,
                            statfs.get().thenAccept(reply -> freeBytes = reply.getFreeBytes()));
        }
        return last;
    }
}
