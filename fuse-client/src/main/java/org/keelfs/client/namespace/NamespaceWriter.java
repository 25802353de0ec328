package org.keelfs.client.namespace;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.LockOrder;
import org.keelfs.base.Plural;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Job;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.lease.AwaitedUse;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionRights;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.CommandQueue.Batch;
import org.keelfs.namespace.CommandQueue.Item;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.VolumeOwner;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes all namespace commands of a mount. A command that the mount can decide under its leases is
 * answered at once. The {@link CommandSender} sends it later, in order. Every other command waits
 * for the server, behind all that were answered before. Thread-safe: guarded by itself, for
 * microseconds and never while waiting for anything else.
 *
 * <p>Before the mount returns a lease, it sends the queue. So the server then knows all that was
 * decided under the lease. The queue itself never waits for a lease: the mount holds WRITE on every
 * inode that a queued command changes, and the server lets such commands pass all others.
 */
public final class NamespaceWriter {
    private static final Logger LOG = LoggerFactory.getLogger(NamespaceWriter.class);

    /** Longest time until the sender notices that a command is old enough. */
    private static final long POLL_INTERVAL_NS = 50_000_000;

    /** Longest time until a waiting program notices that the server refuses this mount. */
    private static final long ADMISSION_NS = 1_000_000_000;

    private final MetadataSession session;
    private final Clock clock;
    private final Leases leases;
    private final MetadataCache cache;
    private final boolean enabled;
    private final long timeoutMs;
    private final Deadlines deadlines;

    private final CommandQueue<QueuedCommand> queue = new CommandQueue<>();

    private final ChangingInodes changing = new ChangingInodes();

    private final LocalCommands local;

    /**
     * Batches whose caller was killed or has timed out. Until their outcome is known the cache may
     * be out of date, so the server decides all commands.
     */
    private final AtomicInteger unsettled = new AtomicInteger();

    /** How often commands of the queue were lost. */
    private long losses;

    /** Null unless the queue is from before a suspension. */
    private @Nullable QueueReplay replay;

    /**
     * Whether the queue is empty and no command is being decided. Other threads then skip the lock.
     * A decision clears this before it looks at a lease. The return of a lease first ends the cover
     * and then looks here. So one of the two always sees the other.
     */
    private volatile boolean idle = true;

    /**
     * @param session open
     * @param enabled false: every command waits for the server (setting sync_namespace)
     * @param timeoutMs time limit of an operation, which then fails with EIO
     */
    public NamespaceWriter(
            MetadataSession session,
            Leases leases,
            MetadataCache cache,
            Clock clock,
            boolean enabled,
            long timeoutMs) {
        this.session = session;
        this.clock = clock;
        this.leases = leases;
        this.cache = cache;
        this.enabled = enabled;
        this.timeoutMs = timeoutMs;
        this.deadlines = new Deadlines(timeoutMs, session.deadlines().progress());
        VolumeInfo v = session.volume();
        // Commands need only know that a volume is private: its names are longer.
        VolumeOwner owner =
                v.getOwner().isEmpty()
                        ? null
                        : new VolumeOwner(v.getOwner(), "", "", 0, new byte[0]);
        var volume =
                new VolumeRow(
                        v.getId(),
                        v.getName(),
                        v.getChunkBytes(),
                        v.getReplicas(),
                        new byte[0],
                        new InodeId(v.getRoot()),
                        owner);
        this.local = new LocalCommands(cache, this::isKnown, volume, sessionRow(), queue);
    }

    private SessionRow sessionRow() {
        return SessionRow.open(
                new org.keelfs.model.SessionId(session.id()),
                session.volume().getId(),
                InodePool.EMPTY.merged(session.inodePool()));
    }

    /** A batch counts as unsettled before its inodes stop changing, so the order matters. */
    private boolean isKnown(InodeId inode, LeaseMode needed) {
        return leases.covers(inode, needed) && !changing.contains(inode) && unsettled.get() == 0;
    }

    /** After an eviction the mount has a new session, with other inode numbers. */
    private LocalCommands localOfSession() {
        if (local.session().id().value() != session.id()) {
            local.begin(sessionRow());
        }
        return local;
    }

    // ---- answered here ----

    /** Whether this mount answers commands itself. */
    public boolean isEnabled() {
        return enabled;
    }

    /** The numbers of the next inodes that this mount creates itself, {@code count} at most. */
    public synchronized List<InodeId> nextInodes(int count) {
        InodePool pool = enabled ? local.session().pool() : InodePool.EMPTY;
        return LongStream.range(pool.first(), pool.first() + count)
                .filter(pool::contains)
                .mapToObj(InodeId::new)
                .toList();
    }

    /** Whether the queue has room for another command. Never waits. */
    public synchronized boolean hasRoom() {
        return !queue.isFull();
    }

    public void awaitRoom() {
        long deadlineNs = deadlines.next();
        synchronized (this) {
            while (queue.isFull()) {
                queue.want(queue.lastNumber());
                wakeSender();
                awaitMove(deadlineNs);
            }
        }
    }

    /**
     * Answers commands under this mount's leases. Never waits. Returns the outcome of the last one,
     * or throws its refusal. Null when the server must decide.
     *
     * @param job makes the commands. EIO if it is stopped
     * @param commands one, or several that belong together
     * @param use begins with the lease on the inode that a command creates
     */
    public synchronized @Nullable CommandOutcome tryLocal(
            Job job, List<IssuedCommand> commands, AwaitedUse use) {
        // A resumption needs this lock, so no stop can begin between here and the decision.
        job.requireRunning();
        if (!enabled) {
            return null;
        }
        idle = false;
        try {
            return queue.isFull() || !areWithinRights(commands)
                    ? null
                    : runLocally(job, commands, use);
        } finally {
            idle = queue.isEmpty();
        }
    }

    /** The same for one command that creates nothing. */
    public @Nullable CommandOutcome tryLocal(Job job, IssuedCommand command) {
        return tryLocal(job, List.of(command), new AwaitedUse());
    }

    /**
     * A call may have begun in an earlier session, with other rights. The server decides such a
     * command.
     */
    private boolean areWithinRights(List<IssuedCommand> commands) {
        SessionRights rights = session.rights();
        return !rights.isLimited()
                || commands.stream().allMatch(c -> LocalCommands.isWithin(rights, c));
    }

    private @Nullable CommandOutcome runLocally(
            Job job, List<IssuedCommand> commands, AwaitedUse use) {
        LocalCommands l = localOfSession();
        l.learnPool(session.inodePool());
        List<CommandOutcome> outcomes = l.run(job, commands, System.nanoTime());
        if (outcomes == null) {
            return null;
        }
        CommandOutcome last = outcomes.getLast().orThrow();
        if (commands.getLast().command() instanceof CreateCommand) {
            leases.onMade(last.inodeOrThrow().inode(), use);
        }
        wakeSender();
        return last;
    }

    // ---- answered by the server ----

    /** A command that the server is deciding. Closed when the caches have its answer. */
    public interface PendingChange extends AutoCloseable {
        @Override
        void close();
    }

    /** The server is about to change these inodes. */
    public PendingChange change(Collection<InodeId> inodes) {
        return changing.begin(inodes);
    }

    /** Begins an unlink or a rename, before its names are looked up. */
    public GrantWatch watchGrants() {
        return changing.watchGrants();
    }

    /** A WRITE lease has arrived, and nothing has used it yet. Never waits. */
    public void onWriteGranted(InodeId inode) {
        changing.onWriteGranted(inode);
    }

    /**
     * Sends commands to the server, behind all that were answered before, and waits. The caller
     * opens a {@link #change} before this call, and closes it when the caches have the answers.
     * Attributes that the mount has cached are already up to date then.
     *
     * @param job makes the commands. They fail with EIO if it is stopped before they are applied
     * @param onArrival as for {@link MetadataSession#call}
     */
    public List<CommandOutcome> submit(
            Job job, List<IssuedCommand> commands, Consumer<SubmitReply> onArrival) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        return send(job, commands, onArrival);
    }

    /**
     * Submits commands that change only inodes whose WRITE lease this mount keeps until the reply.
     * The server lets them pass all other requests, so the caller may hold leases and locks.
     */
    public List<CommandOutcome> submitOwned(Job job, List<IssuedCommand> commands) {
        return send(job, commands, _ -> {});
    }

    private List<CommandOutcome> send(
            Job job, List<IssuedCommand> commands, Consumer<SubmitReply> onArrival) {
        var batch = new DirectBatch(job, commands, leases, unsettled);
        drain();
        Consumer<SubmitReply> learn =
                reply -> {
                    // After a pause, a grant may be broken by now.
                    boolean isLate = batch.isGivenUp() && session.leasesLeftNs() == 0;
                    onArrival.accept(isLate ? withoutLeases(reply) : reply);
                    if (batch.isGivenUp()) {
                        forgetChanged(reply);
                    }
                };
        return learned(commands, session.submit(batch, learn));
    }

    /** Submits pins, or write-backs under a WRITE lease, which belong to no job, and waits. */
    public List<CommandOutcome> submit(List<IssuedCommand> commands) {
        return submitOwned(Job.NONE, commands);
    }

    private List<CommandOutcome> learned(
            List<IssuedCommand> commands, List<CommandResult> results) {
        List<CommandOutcome> outcomes = results.stream().map(CommandCodec::decode).toList();
        for (int i = 0; i < outcomes.size(); i++) {
            if (!(commands.get(i).command() instanceof PinCommand pin)) {
                changed(outcomes.get(i)).forEach(cache::update);
            } else if (outcomes.get(i).errno() == null) {
                // A pin changes no attribute, and its reply may lack an access time that was queued
                // meanwhile.
                synchronized (this) {
                    local.learnPin(pin.inode(), pin.pinned());
                }
            }
        }
        return outcomes;
    }

    private static SubmitReply withoutLeases(SubmitReply reply) {
        SubmitReply.Builder stripped = reply.toBuilder();
        stripped.getResultsBuilderList().forEach(CommandResult.Builder::clearLease);
        return stripped.build();
    }

    private static Stream<Attributes> changed(CommandOutcome o) {
        return Stream.of(o.inode(), o.parent(), o.otherParent(), o.moved())
                .filter(Objects::nonNull);
    }

    /**
     * Drops the changed and the removed inodes: their old state may have been cached since the
     * caller gave up.
     */
    private void forgetChanged(SubmitReply reply) {
        for (CommandResult result : reply.getResultsList()) {
            CommandOutcome outcome = CommandCodec.decode(result);
            changed(outcome).forEach(attributes -> cache.forget(attributes.inode()));
            if (outcome.gone() instanceof InodeId gone) {
                cache.forget(gone);
            }
        }
    }

    /**
     * Submits commands whose outcome the caller must learn. Otherwise it could write to chunks that
     * a truncation has dropped, or leave a new file pinned. So this waits until the server has
     * answered. Neither an interrupt nor the time limit ends the wait, unless the server refuses
     * every attempt, for instance because it cannot fence a chunk.
     *
     * @param early answers the program, while this thread waits on: EINTR at an interrupt, EIO at
     *     the time limit
     */
    public List<CommandOutcome> submitToTheEnd(
            Job job, List<IssuedCommand> commands, Consumer<Errno> early) {
        return submitToTheEnd(job, commands, early, _ -> {});
    }

    /**
     * Submits commands to the end, and takes the leases in their reply. The caller declares its
     * wait if they may recall a lease.
     *
     * @param onArrival as for {@link MetadataSession#call}. Skipped while leases are out of time,
     *     because a grant that has waited through a pause may be broken by now
     */
    public List<CommandOutcome> submitToTheEnd(
            Job job,
            List<IssuedCommand> commands,
            Consumer<Errno> early,
            Consumer<SubmitReply> onArrival) {
        var batch = new DirectBatch(job, commands, leases, unsettled);
        Consumer<SubmitReply> learn =
                reply -> {
                    if (session.leasesLeftNs() > 0) {
                        onArrival.accept(reply);
                    }
                };
        drain();
        session.requireAdmitted();
        long in = session.id();
        var answer = new CompletableFuture<@Nullable List<CommandResult>>();
        session.execute(
                () -> {
                    try {
                        answer.complete(session.submitUntilAnswered(in, batch, learn, timeoutMs));
                    } catch (RuntimeException e) {
                        answer.completeExceptionally(e);
                    }
                });
        boolean late = false;
        while (true) {
            try {
                List<CommandResult> results =
                        late ? answer.get() : deadlines.get(answer, deadlines.next());
                if (results == null) {
                    throw new FsException(Errno.EIO, "the session has ended");
                }
                return learned(commands, results);
            } catch (InterruptedException e) {
                early.accept(Errno.EINTR);
            } catch (TimeoutException e) {
                early.accept(Errno.EIO);
                late = true;
            } catch (ExecutionException e) {
                throw new FsException(
                        Errno.EIO, "the metadata server refused every attempt", e.getCause());
            }
        }
    }

    /** Submits one command. Throws its error as an FsException. */
    public CommandOutcome submitOne(Job job, IssuedCommand command) {
        return submit(job, List.of(command), _ -> {}).getFirst().orThrow();
    }

    // ---- waiting for the server ----

    /**
     * Waits until the server has all that was decided under the lease of this inode, or it is lost.
     */
    public void awaitDecided(InodeId inode) {
        if (idle) {
            return;
        }
        synchronized (this) {
            await(queue.lastTouching(inode));
        }
    }

    /** Waits until all that was answered before this call is at the server, or lost. */
    public void drain() {
        LockOrder.beforeWait(WaitRank.SERVER);
        if (idle) {
            return;
        }
        synchronized (this) {
            await(queue.lastNumber());
        }
    }

    /**
     * Waits until all that was answered before this call is durable. EIO when it is lost meanwhile.
     */
    public void sync() {
        if (idle) {
            return;
        }
        synchronized (this) {
            long lossesBefore = losses;
            await(queue.lastNumber());
            if (losses != lossesBefore) {
                throw new FsException(
                        Errno.EIO, "metadata operations were lost while this host was unreachable");
            }
        }
    }

    /** Waits until the server knows the truncations of these inodes. */
    public void awaitTruncations(Collection<InodeId> inodes) {
        if (idle) {
            return;
        }
        synchronized (this) {
            long last = 0;
            for (InodeId inode : inodes) {
                last = Math.max(last, queue.lastTruncation(inode));
            }
            await(last);
        }
    }

    /**
     * Whether the server knows the truncations of this inode. If not, the commands leave soon.
     * Never waits.
     */
    public boolean areTruncationsKnownElseSend(InodeId inode) {
        if (idle) {
            return true;
        }
        synchronized (this) {
            long lastTruncation = queue.lastTruncation(inode);
            if (lastTruncation != 0) {
                queue.want(lastTruncation);
                wakeSender();
            }
            return lastTruncation == 0;
        }
    }

    /** Whether the server has still to hear of a change of this inode. */
    public boolean isPending(InodeId inode) {
        if (idle) {
            return false;
        }
        synchronized (this) {
            return queue.lastTouching(inode) != 0;
        }
    }

    /** Inodes with changes of which the server has still to hear. */
    public synchronized List<InodeId> unsent() {
        return changedBy(queue.unanswered());
    }

    /** An access time is no data of a program, so its loss is no error. */
    private static List<InodeId> changedBy(List<CommandQueue.Item<QueuedCommand>> items) {
        return items.stream()
                .filter(item -> !item.payload().command().isUnseen())
                .flatMap(item -> item.touched().stream())
                .distinct()
                .toList();
    }

    private void await(long number) {
        long deadlineNs = deadlines.next();
        while (queue.answered() < number) {
            queue.want(number);
            wakeSender();
            awaitMove(deadlineNs);
        }
    }

    @SuppressWarnings("WaitNotInLoop") // the loops are the callers'
    private void awaitMove(long deadlineNs) {
        LockOrder.beforeWait(WaitRank.SERVER);
        session.requireAdmitted();
        long leftNs = deadlines.leftNs(deadlineNs);
        if (leftNs <= 0) {
            throw new FsException(Errno.EIO, "the metadata server does not take the changes");
        }
        try {
            TimeUnit.NANOSECONDS.timedWait(this, Math.min(leftNs, ADMISSION_NS));
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted");
        }
    }

    // ---- sending ----

    /** The lock is held. */
    private void wakeSender() {
        long now = System.nanoTime();
        if (queue.nextDeadlineNs(now) <= now) {
            notifyAll();
        }
    }

    /** A batch, and the session under whose leases it was decided. No other session may send it. */
    record Next(long session, Batch<QueuedCommand> batch) {}

    /** Waits for the next batch that must leave. Null: the mount ends. */
    synchronized @Nullable Next awaitNext() {
        try {
            while (!session.isClosed()) {
                Batch<QueuedCommand> batch = queue.next(System.nanoTime());
                if (batch != null) {
                    return new Next(session.id(), batch);
                }
                TimeUnit.NANOSECONDS.timedWait(this, POLL_INTERVAL_NS);
            }
            return null;
        } catch (InterruptedException e) {
            return null;
        }
    }

    /** The server has answered the batch, and the leases have what came with the answer. */
    synchronized void onAnswered(Next next) {
        queue.onAnswered(next.batch);
        if (replay != null && queue.isEmpty()) {
            replay.end();
            replay = null;
            session.setReplaying(false);
        }
        idle = queue.isEmpty();
        notifyAll();
    }

    /** Adds the marks of a replay to the request for this batch. */
    synchronized void mark(Next next, SubmitRequest.Builder request) {
        if (replay != null) {
            replay.mark(next.batch.items(), request);
        }
    }

    /** Takes the results of a batch, if it is from before a suspension. Returns whether it is. */
    boolean onReplayed(Next next, List<CommandResult> results) {
        List<Runnable> reports = new ArrayList<>();
        synchronized (this) {
            if (replay == null) {
                return false;
            }
            for (int i = 0; i < results.size(); i++) {
                Item<QueuedCommand> item = next.batch.items().get(i);
                if (results.get(i).getErrno() != 0
                        && replay.onFailed(item) instanceof Runnable report) {
                    reports.add(report);
                    losses++;
                }
            }
        }
        reports.forEach(Runnable::run);
        return true;
    }

    // ---- the session ----

    /** The commands that the server has yet to confirm, in order. */
    public synchronized List<QueuedCommand> queued() {
        return queue.unanswered().stream().map(Item::payload).toList();
    }

    /**
     * Sends the queue before all other calls, and cuts it at the first command with a conflict.
     * Programs wait until the queue is empty. A further call adds conflicts.
     *
     * @param hasConflict called with the lock of this object; must not wait
     */
    public synchronized void replay(Predicate<QueuedCommand> hasConflict, ReplayTarget target) {
        if (!queue.isEmpty()) {
            replay = replay == null ? new QueueReplay(target) : replay;
            replay.judge(queue.unanswered(), hasConflict);
            session.setReplaying(true);
        }
    }

    /**
     * The session is gone, and its leases ended before this call. The commands that were not sent
     * are lost. These are always the latest ones.
     *
     * @return inodes with a lost change
     */
    public List<InodeId> onSessionLost() {
        List<Item<QueuedCommand>> lost;
        synchronized (this) {
            lost = queue.onLost();
            replay = null;
            losses += lost.isEmpty() ? 0 : 1;
            idle = true;
            notifyAll();
        }
        List<InodeId> inodes = changedBy(lost);
        if (inodes.isEmpty()) {
            return inodes;
        }
        LOG.error(
                "{} lost with the session",
                Plural.of(lost.size(), "metadata operation is", "metadata operations are"));
        return inodes;
    }

    /** A command that begins now. */
    public IssuedCommand issue(Caller caller, NamespaceCommand<?> command) {
        boolean grows =
                command instanceof CreateCommand
                        || command instanceof LinkCommand
                        || command instanceof SetXattrCommand
                        || command instanceof CloneCommand;
        if (grows && session.news().isDiskFull()) {
            throw new FsException(Errno.ENOSPC, "the disk of the metadata server is full");
        }
        return new IssuedCommand(caller, clock.wallNs(), command);
    }

    /** A command that pins a file, or ends its pin. */
    public IssuedCommand issuePin(InodeId inode, boolean pinned) {
        return issue(Caller.ROOT, new PinCommand(inode, pinned));
    }
}
