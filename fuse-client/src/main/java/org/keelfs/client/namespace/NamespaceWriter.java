package org.keelfs.client.namespace;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntFunction;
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
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Job;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.lease.AwaitedUse;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.CommandNumbers;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.client.restart.Receipts;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.CommandQueue.Batch;
import org.keelfs.namespace.CommandQueue.Item;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.EndConstructionCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.SetAttributesCommand;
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
 * The entry point for all namespace commands of a mount, which saves round trips by writing
 * metadata back. A command that the mount can decide under its leases runs locally and returns at
 * once, and the {@link CommandSender} sends it later, in order. Every other command waits for the
 * server, after all commands that were queued earlier. Thread-safe: guarded by its own monitor,
 * which is held for microseconds and never while waiting for anything else.
 *
 * <p>Before the mount returns a lease it sends the queue, so that the server knows everything that
 * was decided under the lease. The queue itself never waits for a lease, because the mount holds
 * WRITE on every inode that a queued command changes, and the server lets such commands overtake
 * all others.
 */
public final class NamespaceWriter {
    private static final Logger LOG = LoggerFactory.getLogger(NamespaceWriter.class);

    /** Longest time until the sender notices that a command is old enough. */
    private static final long POLL_INTERVAL_NS = 50_000_000;

    /** Longest time until a waiting application notices that the server refuses this mount. */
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
    private final CoveredNames names;
    private final Constructions constructions;
    private final MountRecord record;

    private final RecordedQueue recorded;
    private final BooleanSupplier reliesOnClose;

    /**
     * If the mount {@link #reliesOnClose}, the files whose creation was queued since the last
     * {@link #sync} began. Each is open, and its close(2) will send the queue.
     */
    private final Set<InodeId> newFiles = ConcurrentHashMap.newKeySet();

    /** The batch that the previous process had in flight, until the sender takes it. */
    private @Nullable Next resent;

    /**
     * Number of batches whose caller was killed or has timed out. Until their outcome is known the
     * cache may be stale, so the server decides all commands.
     */
    private final AtomicInteger unsettled = new AtomicInteger();

    /** Number of times that queued commands were lost. */
    private long losses;

    /** Null unless the queue is from before a suspension. */
    private @Nullable QueueReplay replay;

    /**
     * Whether the queue is empty and no command is being decided, which lets other threads skip the
     * lock. A decision clears this flag before it checks a lease, while the return of a lease first
     * makes the lease unusable and then reads this flag. One of the two therefore always sees the
     * other.
     */
    private volatile boolean idle = true;

    /**
     * Creates the writer of a mount.
     *
     * @param session an open session
     * @param enabled if false, every command waits for the server (setting sync_namespace)
     * @param timeoutMs time limit of an operation, which then fails with EIO
     * @param record keeps the commands without a reply, so that a successor can send them again
     * @param reliesOnClose see {@link #reliesOnClose}
     */
    public NamespaceWriter(
            MetadataSession session,
            Leases leases,
            MetadataCache cache,
            Clock clock,
            boolean enabled,
            long timeoutMs,
            MountRecord record,
            BooleanSupplier reliesOnClose) {
        this.record = record;
        this.reliesOnClose = reliesOnClose;
        this.session = session;
        this.clock = clock;
        this.leases = leases;
        this.cache = cache;
        this.enabled = enabled;
        this.names = new CoveredNames(leases, () -> unsettled.get() == 0);
        this.constructions = new Constructions(session::id, record);
        this.recorded = new RecordedQueue(queue, record);
        this.timeoutMs = timeoutMs;
        this.deadlines = new Deadlines(timeoutMs, session.deadlines().progress());
        VolumeInfo v = session.volume();
        // Commands only need to know whether a volume is private, because its names are longer.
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
        this.local =
                new LocalCommands(
                        cache, this::isKnown, volume, sessionRow(), queue, recorded, record);
    }

    private SessionRow sessionRow() {
        return SessionRow.open(
                new org.keelfs.model.SessionId(session.id()),
                session.volume().getId(),
                InodePool.EMPTY.merged(session.inodePool()));
    }

    /**
     * Returns whether the cached rows of an inode may be used. The order of the checks matters,
     * because a batch is counted as unsettled before its inodes stop being marked as changing.
     */
    private boolean isKnown(InodeId inode, LeaseMode needed) {
        return leases.covers(inode, needed) && !changing.contains(inode) && unsettled.get() == 0;
    }

    /**
     * Returns the local executor for the current session. After an eviction the mount has a new
     * session, with different inode numbers.
     */
    private LocalCommands localOfSession() {
        if (local.session().id().value() != session.id()) {
            local.begin(sessionRow());
        }
        return local;
    }

    /**
     * The known entries of shared directories. Every change of an entry must be announced there.
     */
    public CoveredNames names() {
        return names;
    }

    /** The directories in which jobs may queue new names. */
    public Constructions constructions() {
        return constructions;
    }

    /** Returns whether no command is queued or being decided. Never waits. */
    public boolean isIdle() {
        return idle;
    }

    // ---- decided locally ----

    /** Returns whether this mount executes commands locally. */
    public boolean isEnabled() {
        return enabled;
    }

    /**
     * Returns whether sync(2) does not reach this mount. A job may then queue only what a close(2)
     * is going to send: the creation of a file that it opens for writing, and the attributes of
     * that file.
     */
    public boolean reliesOnClose() {
        return reliesOnClose.getAsBoolean();
    }

    /** The numbers of the next inodes that this mount creates itself, {@code count} at most. */
    public synchronized List<InodeId> nextInodes(int count) {
        InodePool pool = enabled ? local.session().pool() : InodePool.EMPTY;
        return LongStream.range(pool.first(), pool.first() + count)
                .filter(pool::contains)
                .mapToObj(InodeId::new)
                .toList();
    }

    /**
     * Returns the next of {@link #nextInodes} for a create that the server decides, or 0. The
     * queued creates with lower numbers reach the server before any command that is submitted
     * afterwards.
     */
    public synchronized long drawInode() {
        LocalCommands l = localOfSession();
        l.learnPool(session.inodePool());
        return enabled ? l.drawInode() : 0;
    }

    /** Returns whether the queue has capacity for another command. Never waits. */
    public synchronized boolean hasCapacity() {
        return !queue.isFull();
    }

    public void awaitCapacity() {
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
     * Executes commands locally under this mount's leases. Never waits. Returns the outcome of the
     * last command or throws its error. Returns null if the server must decide.
     *
     * @param job the job that issues the commands; the call fails with EIO if it is stopped
     * @param commands one command, or several that belong together
     * @param use begins with the lease on the inode that a command creates
     */
    public synchronized @Nullable CommandOutcome tryLocal(
            Job job, List<IssuedCommand> commands, AwaitedUse use) {
        // A resumption needs this lock, so no stop can begin between here and the decision.
        job.requireRunning();
        if (!enabled || job.equals(Job.GATEWAY)) {
            return null;
        }
        idle = false;
        try {
            synchronized (constructions) {
                boolean isAdmitted = job.equals(Job.NONE) || admits(commands.getLast().command());
                return queue.isFull() || !isAdmitted || !arePermitted(commands)
                        ? null
                        : runLocally(job, commands, use);
            }
        } finally {
            idle = queue.isEmpty();
        }
    }

    private boolean admits(NamespaceCommand<?> command) {
        return constructions.admits(command)
                && (!reliesOnClose()
                        || switch (command) {
                            case CreateCommand _ -> true;
                            case SetAttributesCommand set -> newFiles.contains(set.inode());
                            case SetXattrCommand set -> newFiles.contains(set.inode());
                            default -> false;
                        });
    }

    /**
     * Tries to execute locally a single command that creates no inode. Returns null if the server
     * must decide.
     */
    public @Nullable CommandOutcome tryLocal(Job job, IssuedCommand command) {
        return tryLocal(job, List.of(command), new AwaitedUse());
    }

    /**
     * Returns whether the commands are within the session's permissions. A call may have begun in
     * an earlier session with different permissions, in which case the server decides the command.
     */
    private boolean arePermitted(List<IssuedCommand> commands) {
        SessionPrivileges privileges = session.privileges();
        return !privileges.isUnprivileged()
                || commands.stream().allMatch(c -> LocalCommands.isWithin(privileges, c));
    }

    private @Nullable CommandOutcome runLocally(
            Job job, List<IssuedCommand> commands, AwaitedUse use) {
        LocalCommands l = localOfSession();
        l.learnPool(session.inodePool());
        long nowNs = System.nanoTime();
        List<CommandOutcome> outcomes = l.run(job, commands, nowNs);
        if (outcomes == null) {
            return null;
        }
        CommandOutcome last = outcomes.getLast().orThrow();
        if (commands.getLast().command() instanceof CreateCommand) {
            leases.onMade(last.inodeOrThrow().inode(), use);
            if (job.canBeStopped() && reliesOnClose()) {
                newFiles.add(last.inodeOrThrow().inode());
            }
        }
        constructions.onQueued(commands.getLast().command(), last);
        wakeSender();
        return last;
    }

    /** Queues the removal of a directory's mark, after its closed files have been stored. */
    public synchronized void endConstruction(InodeId directory) {
        idle = false;
        if (constructions.remove(directory)) {
            local.queueUndecided(
                    issue(Caller.ROOT, new EndConstructionCommand(directory)), System.nanoTime());
            record.remove(new Fact.Building(directory));
            wakeSender();
        }
        idle = queue.isEmpty();
    }

    // ---- decided by the server ----

    /** A command that the server is deciding. Close it once the caches reflect the reply. */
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
     * Sends commands to the server, after all that were queued earlier, and waits. The caller opens
     * a {@link #change} before this call, and closes it once the caches reflect the replies. Cached
     * attributes are already up to date when this method returns.
     *
     * @param job the job that issues the commands. They fail with EIO if it is stopped before they
     *     are applied
     * @param onArrival as for {@link MetadataSession#call}
     */
    public List<CommandOutcome> submit(
            Job job, List<IssuedCommand> commands, Consumer<SubmitReply> onArrival) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        return send(job, commands, onArrival);
    }

    /**
     * Submits commands that change only inodes whose WRITE lease this mount keeps until the reply.
     * The server lets them overtake all other requests, so the caller may hold leases and locks.
     */
    public List<CommandOutcome> submitOwned(Job job, List<IssuedCommand> commands) {
        return send(job, commands, _ -> {});
    }

    private List<CommandOutcome> send(
            Job job, List<IssuedCommand> commands, Consumer<SubmitReply> onArrival) {

        var batch = new DirectBatch(job, commands, leases, unsettled, record);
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
                // A pin changes no attribute, and its reply may lack an access time that was
                // queued in the meantime.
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
     * Drops the changed and the removed inodes from the cache, because their old state may have
     * been cached since the caller gave up.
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
     * Submits commands whose outcome the caller must learn, because it could otherwise write to
     * chunks that a truncation has dropped, or leave a new file pinned. Neither an interrupt nor
     * the time limit ends the wait for the reply, unless the server refuses every attempt, for
     * instance because it cannot fence a chunk.
     *
     * @param early returns an error to the application while this thread keeps waiting: EINTR at an
     *     interrupt, EIO at the time limit
     */
    public List<CommandOutcome> submitUninterruptibly(
            Job job, List<IssuedCommand> commands, Consumer<Errno> early) {
        return submitUninterruptibly(job, commands, early, _ -> {});
    }

    /**
     * Submits commands, waits until their outcome is known, and accepts the leases in their reply.
     * The caller declares its wait if the commands may recall a lease.
     *
     * @param onArrival as for {@link MetadataSession#call}. Skipped while the lease term has
     *     expired, because a grant that was delayed by a pause may have been broken by now
     */
    public List<CommandOutcome> submitUninterruptibly(
            Job job,
            List<IssuedCommand> commands,
            Consumer<Errno> early,
            Consumer<SubmitReply> onArrival) {
        var batch = new DirectBatch(job, commands, leases, unsettled, record);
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
                        answer.complete(session.submitUntilReplied(in, batch, learn, timeoutMs));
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
     * Waits until all commands that were decided under the lease of this inode have reached the
     * server or are lost.
     */
    public void awaitDecided(InodeId inode) {
        if (idle) {
            return;
        }
        synchronized (this) {
            await(queue.lastTouching(inode));
        }
    }

    /**
     * Waits until all commands that were queued before this call have reached the server or are
     * lost.
     */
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
     * Waits until all commands that were queued before this call are durable. Fails with EIO if any
     * is lost in the meantime.
     */
    public void sync() {
        newFiles.clear();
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

    /**
     * Waits until the server has the removals that a job has queued, before it changes a file that
     * others can open. Otherwise they could see new contents beside a name that declares the old
     * ones valid.
     */
    public void awaitRemovals(Call call, InodeId file) {
        if (idle) {
            return;
        }
        synchronized (this) {
            long last = local.lastRemovalOf(call.job());
            if (last != 0 && !constructions.protects(file)) {
                call.beforeWait(WaitRank.SERVER);
                await(last);
            }
        }
    }

    /**
     * Waits until the queued changes of these files' permissions have reached the server or are
     * lost. Data that was stored earlier could become readable under the old permissions.
     */
    public void awaitPermissions(Set<InodeId> files) {
        if (idle) {
            return;
        }
        synchronized (this) {
            if (files.stream().allMatch(file -> queue.lastTouching(file) == 0)) {
                return;
            }
            long last = 0;
            for (Item<QueuedCommand> item : queue.unanswered()) {
                if (item.payload().changesPermissions()
                        && item.touched().stream().anyMatch(files::contains)) {
                    last = item.number();
                }
            }
            await(last);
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
     * Returns whether the server knows the truncations of this inode. If not, the queued commands
     * are sent soon. Never waits.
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

    /** Returns whether a queued change to this inode has yet to reach the server. */
    public boolean isPending(InodeId inode) {
        if (idle) {
            return false;
        }
        synchronized (this) {
            return queue.lastTouching(inode) != 0;
        }
    }

    /** Returns the inodes with queued changes that have yet to reach the server. */
    public synchronized List<InodeId> pendingChanges() {
        return changedBy(queue.unanswered());
    }

    /**
     * Returns the inodes that these commands change. Access times are left out, because they are
     * not application data and their loss is not an error.
     */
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

    /** Wakes the sender if a batch is due. The caller holds the lock. */
    private void wakeSender() {
        long now = System.nanoTime();
        if (queue.nextDeadlineNs(now) <= now) {
            notifyAll();
        }
    }

    /**
     * A batch, and the session under whose leases it was decided. No other session may send it.
     *
     * @param firstSequence the number that the previous process has given to it, or 0
     */
    record Next(long session, Batch<QueuedCommand> batch, long firstSequence) {}

    /** Returns the first sequence number of a batch, and records it for a successor. */
    synchronized long number(Next next, CommandNumbers numbers) {
        if (next.firstSequence != 0) {
            return next.firstSequence;
        }
        int count = next.batch.items().size();
        long first = numbers.begin(count);
        if (next.batch.items().getFirst().number() > queue.answered()) {
            recorded.onNumbered(first, count);
        }
        return first;
    }

    /** Waits for the next batch that is due. Returns null when the mount is shutting down. */
    synchronized @Nullable Next awaitNext() {
        try {
            while (!session.isClosed()) {
                if (resent instanceof Next again) {
                    resent = null;
                    return again;
                }
                Batch<QueuedCommand> batch = queue.next(System.nanoTime());
                if (batch != null) {
                    return new Next(session.id(), batch, 0);
                }
                TimeUnit.NANOSECONDS.timedWait(this, POLL_INTERVAL_NS);
            }
            return null;
        } catch (InterruptedException e) {
            return null;
        }
    }

    /**
     * Completes a batch, once the server has replied and the leases in the reply have been
     * accepted.
     */
    synchronized void onAnswered(Next next) {
        queue.onAnswered(next.batch);
        recorded.onAnswered();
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
            replay.cancelDependents(queue.unanswered());
        }
        reports.forEach(Runnable::run);
        return true;
    }

    // ---- the session ----

    /**
     * Takes over the commands of the previous process. The queue is sent like one from before a
     * suspension, because it may be one. Never waits.
     *
     * @return the step that waits for the outcome of all commands. A command that the server was to
     *     decide, and has not applied so far, never takes effect
     */
    public synchronized Runnable inherit(
            Facts facts, IntFunction<Job> jobOf, ReplayTarget target, Receipts receipts) {
        long id = session.id();
        local.begin(sessionRow());
        facts.of(Fact.Building.class).forEach(site -> constructions.begin(site.directory()));
        var inherited = new QueueReplay(target, record);
        resent = recorded.inherit(id, facts, jobOf, inherited::cancel);
        if (!queue.isEmpty()) {
            idle = false;
            replay = inherited;
            replay(_ -> false, target);
            notifyAll();
        }
        List<DirectBatch> batches = new ArrayList<>();
        for (Fact.BatchSent sent : facts.of(Fact.BatchSent.class).toList()) {
            var batch = new DirectBatch(sent, receipts.inherited(sent.request()), record);
            if (sent.batch().getSession() == id) {
                batches.add(batch);
            } else {
                batch.onEnded(null);
            }
        }
        return () -> {
            drain();
            while (!batches.isEmpty()) {
                DirectBatch batch = batches.removeLast();
                if (session.submitUntilReplied(id, batch, this::learnMarks, Long.MAX_VALUE)
                        == null) {
                    batch.onEnded(null);
                }
            }
        };
    }

    private void learnMarks(SubmitReply reply) {
        reply.getResultsList().stream()
                .filter(CommandResult::getBuilds)
                .forEach(made -> constructions.begin(new InodeId(made.getInode().getInode())));
    }

    /** The commands that the server has yet to confirm, in order. */
    public synchronized List<QueuedCommand> queued() {
        return queue.unanswered().stream().map(Item::payload).toList();
    }

    /**
     * Replays the queue ahead of all other calls, and cuts it at the first command with a conflict.
     * Applications wait until the queue is empty. A further call adds more conflicts.
     *
     * @param hasConflict called with the lock of this object; must not wait
     */
    public synchronized void replay(Predicate<QueuedCommand> hasConflict, ReplayTarget target) {
        if (!queue.isEmpty()) {
            replay = replay == null ? new QueueReplay(target, record) : replay;
            replay.judge(queue.unanswered(), hasConflict);
            session.setReplaying(true);
        }
    }

    /**
     * Discards the queue of a lost session, whose leases were dropped before this call. The
     * commands that were not sent are lost; these are always the most recent ones.
     *
     * @return inodes with a lost change
     */
    public List<InodeId> onSessionLost() {
        List<Item<QueuedCommand>> lost;
        synchronized (this) {
            lost = queue.onLost();
            constructions.onSessionLost();
            recorded.onAnswered();
            if (replay != null) {
                replay.forget();
            }
            resent = null;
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

    /** Builds a command from its caller and the current time. */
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

    /** Builds a command that pins or unpins a file. */
    public IssuedCommand issuePin(InodeId inode, boolean pinned) {
        return issue(Caller.ROOT, new PinCommand(inode, pinned));
    }
}
