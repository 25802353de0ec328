package org.keelfs.csi;

import com.google.protobuf.Message;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.client.transfer.TransferException;
import org.keelfs.rpc.RpcException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the work of CSI calls, which may take much longer than their callers wait.
 *
 * <p>The CSI sidecar containers wait 10 s for a call, and take most errors to mean that nothing was
 * created. Work that outlasts its call therefore continues, and the call fails with ABORTED. A
 * repetition of the call waits for the same work and gets its failure, so that the cause reaches
 * {@code kubectl describe}. Only one piece of work runs for an object at a time. Thread-safe.
 */
public final class CsiCalls {
    private static final Logger LOG = LoggerFactory.getLogger(CsiCalls.class);

    /** How long a call waits at most, whatever the caller's deadline. */
    private static final Duration WAIT_MAX = Duration.ofSeconds(60);

    /** Time for the reply to reach the caller before its deadline. */
    private static final Duration REPLY_TIME = Duration.ofSeconds(1);

    /** The sidecars repeat a call at least every five minutes. */
    private static final Duration FAILURE_KEPT = Duration.ofMinutes(6);

    private static final class Work {
        final Message request;
        final long beganNs = System.nanoTime();
        final CompletableFuture<Message> result = new CompletableFuture<>();
        volatile long endedNs;

        Work(Message request) {
            this.request = request;
        }

        boolean isObsolete() {
            return result.isDone()
                    && (!result.isCompletedExceptionally()
                            || System.nanoTime() - endedNs > FAILURE_KEPT.toNanos());
        }
    }

    private final Executor workers;
    private final Map<String, Work> byObject = new HashMap<>();

    /**
     * @param workers runs each task on a platform thread of its own, because a system call on a
     *     mount blocks its thread for as long as an outage lasts
     */
    public CsiCalls(Executor workers) {
        this.workers = workers;
    }

    /** Replies to a call that needs no work. */
    static <R> void reply(StreamObserver<R> caller, R response) {
        caller.onNext(response);
        caller.onCompleted();
    }

    /** Returns the exception that ends a call with this status code. */
    static StatusRuntimeException failure(Status status, String message) {
        return status.withDescription(Printable.of(message)).asRuntimeException();
    }

    /** Throws INVALID_ARGUMENT unless the condition holds. */
    static void requireArgument(boolean condition, String message) {
        if (!condition) {
            throw failure(Status.INVALID_ARGUMENT, message);
        }
    }

    /**
     * Runs the work of a call, and replies with its result.
     *
     * @param object names what the work changes, such as "the volume pvc-1"
     * @param whySlow tells the user what may keep the work from finishing
     */
    <R extends Message> void run(
            String object,
            String whySlow,
            Message request,
            StreamObserver<R> caller,
            Supplier<R> task) {
        Work work = joinOrStart(object, request, task);
        try {
            if (!work.request.equals(request)) {
                throw failure(Status.ABORTED, "another call for " + object + " is in progress");
            }
            @SuppressWarnings("unchecked") // Equal requests have the same type of response.
            R response = (R) await(object, whySlow, work);
            reply(caller, response);
        } catch (StatusRuntimeException e) {
            caller.onError(e);
        }
    }

    private synchronized Work joinOrStart(
            String object, Message request, Supplier<? extends Message> task) {
        byObject.values().removeIf(Work::isObsolete);
        if (byObject.get(object) instanceof Work known
                && (!known.result.isDone() || known.request.equals(request))) {
            return known;
        }
        var work = new Work(request);
        byObject.put(object, work);
        workers.execute(() -> perform(object, work, task));
        return work;
    }

    private static void perform(String object, Work work, Supplier<? extends Message> task) {
        try {
            work.result.complete(task.get());
        } catch (RuntimeException e) {
            Status status = statusOf(e);
            String call = work.request.getDescriptorForType().getName().replace("Request", "");
            if (status.getCode() == Status.Code.INTERNAL) {
                LOG.error("{} of {} has failed", call, Printable.of(object), e);
            } else {
                LOG.warn("{} of {}: {}", call, Printable.of(object), status.getDescription());
            }
            work.endedNs = System.nanoTime();
            work.result.completeExceptionally(status.asRuntimeException());
        }
    }

    private Message await(String object, String whySlow, Work work) {
        long waitNs =
                Context.current().getDeadline() instanceof Deadline deadline
                        ? Math.min(WAIT_MAX.toNanos(), patienceNs(deadline))
                        : WAIT_MAX.toNanos();
        try {
            return work.result.get(waitNs, TimeUnit.NANOSECONDS);
        } catch (ExecutionException e) {
            forget(object, work);
            throw Status.fromThrowable(e).asRuntimeException();
        } catch (TimeoutException _) {
            long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - work.beganNs);
            throw failure(
                    Status.ABORTED,
                    "the call for %s has been running for %d s, and continues: %s"
                            .formatted(object, seconds, whySlow));
        } catch (InterruptedException _) {
            throw failure(Status.UNAVAILABLE, "the driver is stopping");
        }
    }

    private static long patienceNs(Deadline deadline) {
        long leftNs = deadline.timeRemaining(TimeUnit.NANOSECONDS);
        return Math.max(leftNs / 2, leftNs - REPLY_TIME.toNanos());
    }

    private synchronized void forget(String object, Work work) {
        byObject.remove(object, work);
    }

    /**
     * Chooses the status code for a failure. UNAVAILABLE tells the sidecars that the call may have
     * taken effect, so it stands for each failure whose outcome is unknown.
     */
    private static Status statusOf(RuntimeException failure) {
        Status status =
                switch (failure) {
                    case StatusRuntimeException e -> e.getStatus();
                    case FsException e ->
                            switch (e.errno()) {
                                case ENOSPC, EDQUOT -> Status.RESOURCE_EXHAUSTED;
                                case EPERM, EACCES, EROFS -> Status.PERMISSION_DENIED;
                                default -> Status.UNAVAILABLE;
                            };
                    case RpcException _, TransferException _ -> Status.UNAVAILABLE;
                    default -> Status.INTERNAL;
                };
        return status.getDescription() != null
                ? status
                : status.withDescription(Printable.of(String.valueOf(failure.getMessage())));
    }
}
