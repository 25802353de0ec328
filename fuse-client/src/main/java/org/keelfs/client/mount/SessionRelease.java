package org.keelfs.client.mount;

import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.client.activity.WaitingCall;
import org.keelfs.client.api.RequestGate;
import org.keelfs.client.kernel.KernelNames;
import org.keelfs.client.vfs.Departure;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The first half of a planned restart (docs/design/restart.md): holds back new requests, saves all
 * changes, and describes the mount's session so that the successor can continue it. If that fails,
 * the mount continues as before. Only one thread may use it at a time.
 */
public final class SessionRelease {
    private static final Logger LOG = LoggerFactory.getLogger(SessionRelease.class);

    /** A directory entry that the kernel was told just before the restart arrives in this time. */
    private static final Duration NAMES_IN_TRANSIT = Duration.ofSeconds(1);

    /** Limit for each step that has to wait for the servers. */
    private static final Duration STEP_MAX = Duration.ofSeconds(10);

    /**
     * How long each attempt holds back requests while it waits for those in progress. A short first
     * attempt suffices for most mounts, and a request in progress may need one that is held back.
     */
    private static final List<Duration> PATIENCE =
            Stream.of(250, 500, 500, 1_000, 2_000, 4_000).map(Duration::ofMillis).toList();

    /** Time between two attempts, in which the requests that were held back run. */
    private static final Duration BETWEEN_ATTEMPTS = Duration.ofMillis(200);

    private static final Duration POLL = Duration.ofMillis(2);

    private final SessionParts parts;
    private final Departure departure;
    private final RequestGate gate;

    SessionRelease(SessionParts parts, RequestGate gate) {
        this.parts = parts;
        this.departure = parts.vfs().departure();
        this.gate = gate;
    }

    /**
     * Releases the session.
     *
     * @param awaitSuccessor returns when a successor is ready; applications still run meanwhile
     * @param commit passes the session on and ends this process, or throws {@link FsException}
     * @throws FsException with the reason why the mount continues in this process
     */
    public void run(Runnable awaitSuccessor, Consumer<ReleasedSession> commit) {
        KernelNames names = departure.kernelNames();
        names.setWithholding(true);
        try {
            long beganNs = System.nanoTime();
            awaitSuccessor.run();
            Poll.pause(NAMES_IN_TRANSIT.minusNanos(System.nanoTime() - beganNs));
            await(names::tryTakeBackAll, STEP_MAX, this::longestCall);
            // Do most of the work while applications are still running.
            settle(STEP_MAX);
            attemptRepeatedly(commit);
        } finally {
            names.setWithholding(false);
        }
    }

    private void attemptRepeatedly(Consumer<ReleasedSession> commit) {
        for (int i = 0; i < PATIENCE.size(); i++) {
            try {
                attempt(PATIENCE.get(i), commit);
                return;
            } catch (FsException e) {
                if (e.errno() != Errno.EAGAIN || i == PATIENCE.size() - 1) {
                    throw e;
                }
                LOG.info("The restart is delayed, because {}", e.getMessage());
            }
            Poll.pause(BETWEEN_ATTEMPTS);
        }
    }

    private void attempt(Duration patience, Consumer<ReleasedSession> commit) {
        long pausedNs = System.nanoTime();
        gate.close();
        try {
            await(gate::isEmpty, patience, this::longestCall);
            settle(patience);
            parts.io().spares().giveBackAll();
            parts.nodes().missed().awaitSettled();
            // The renewal delivers the audit records and the missed writes.
            within(patience, parts.session()::renew, "the metadata server does not respond");
            commit.accept(describeAtRest(patience).setPausedNs(pausedNs).build());
        } finally {
            parts.session().thaw();
            gate.open();
        }
    }

    private void settle(Duration patience) {
        try {
            within(STEP_MAX, departure::save, "the servers have not stored all changes");
        } catch (FsException e) {
            // Further attempts would only stall the applications again.
            throw new FsException(Errno.EIO, String.valueOf(e.getMessage()), e);
        }
        within(patience, departure::returnLeases, "leases are not returned yet");
    }

    /** Background work, such as a renewal or a recall, ends the rest for a moment. */
    private ReleasedSession.Builder describeAtRest(Duration patience) {
        long beganNs = System.nanoTime();
        while (true) {
            try {
                return describe();
            } catch (FsException e) {
                parts.session().thaw();
                if (System.nanoTime() - beganNs > patience.toNanos()) {
                    throw e;
                }
            }
            Poll.pause(POLL);
            settle(patience);
        }
    }

    private ReleasedSession.Builder describe() {
        FsException.require(
                parts.record().isComplete(), Errno.ENOSPC, "the mount's record is incomplete");
        FsException.require(
                parts.vfs().lostFiles().heldBytes() == 0,
                Errno.EAGAIN,
                "unsynced data is being saved to lost+found");
        ReleasedSession.Builder released = parts.session().freeze(parts.writer()::unusedInodes);
        departure.describe(released);
        parts.locks().events().describe(released);
        return released.setLastCounter(parts.io().counterAbove(0));
    }

    private String longestCall() {
        return parts.activity().underWay().stream()
                .filter(call -> !call.isLock())
                .max(Comparator.comparingLong(WaitingCall::waitedNs))
                .map(
                        call ->
                                "the %s of process %d is waiting; `keelfs waits` shows why"
                                        .formatted(call.what(), call.thread()))
                .orElse("a system call on the mount does not finish");
    }

    private static void await(BooleanSupplier isDone, Duration limit, Supplier<String> why) {
        long beganNs = System.nanoTime();
        while (!isDone.getAsBoolean()) {
            if (System.nanoTime() - beganNs > limit.toNanos()) {
                throw new FsException(Errno.EAGAIN, why.get());
            }
            Poll.pause(POLL);
        }
    }

    /** Runs a step on another thread, where it continues if it exceeds the limit. */
    private void within(Duration limit, Runnable step, String why) {
        try {
            CompletableFuture.runAsync(step, parts.session()::execute)
                    .get(limit.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException _) {
            throw new FsException(Errno.EAGAIN, why);
        } catch (ExecutionException e) {
            throw new FsException(
                    Errno.EAGAIN,
                    why + ": " + Objects.requireNonNull(e.getCause()).getMessage(),
                    e);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new FsException(Errno.EINTR, "the mount is ending");
        }
    }
}
