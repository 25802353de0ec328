package org.keelfs.metadata.service;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditContext;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.gc.Fencer;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.layout.rules.Fences;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.table.LeaseNeed;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.log.Submitted;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.metadata.snapshot.Watches;
import org.keelfs.metadata.transaction.ChunkTransaction;
import org.keelfs.metadata.transaction.CommandObserver;
import org.keelfs.metadata.transaction.SubmitTransaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.ConstructionRules;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.EntryName;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.NamespaceReads;
import org.keelfs.namespace.RemoveXattrCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.rpc.ForwardingRequest;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.ConstructionMark;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the batches of namespace commands that mounts submit. The service recalls other mounts'
 * leases on the inodes that a batch changes, fences the chunks that an evicted session could still
 * reach, writes the batch as one log record, and replies when the record is durable. Until then no
 * other session gets a lease on those inodes, so that nobody caches a change that a crash could
 * undo. Confined to the service's executor.
 */
public final class SubmitService {
    private static final Logger LOG = LoggerFactory.getLogger(SubmitService.class);

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final LeaseDriver leases;
    private final SessionGate gate;
    private final Fences fences;
    private final Fencer fencer;
    private final SessionEnds ends;
    private final ServerDisk disk;
    private final long incarnation;
    private final Watches watches;
    private final Map<Key, Batch> running = new HashMap<>();
    private long commandCount;

    public SubmitService(
            ServiceContext context,
            SessionGate gate,
            LeaseDriver leases,
            Epochs epochs,
            Fencer fencer,
            SessionEnds ends,
            ServerDisk disk,
            long incarnation) {
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.leases = leases;
        this.gate = gate;
        this.fences = new Fences(epochs);
        this.fencer = fencer;
        this.ends = ends;
        this.disk = disk;
        this.incarnation = incarnation;
        this.watches = new Watches(clock);
    }

    /** The watches that receive the events of applied commands. */
    public Watches watches() {
        return watches;
    }

    private record Key(SessionId session, long firstSequence) {}

    /** A batch in progress. A retry replaces the call that it repeats. */
    private static final class Batch {
        final Key key;
        final Session session;
        final SubmitRequest request;
        final List<IssuedCommand> commands;
        RpcRequest rpc;
        Set<LeaseNeed> needs = Set.of();

        /**
         * The lease driver's token while the batch blocks other sessions from its inodes, otherwise
         * 0.
         */
        long token;

        /** The entries that the batch keeps in {@code UnsyncedNames}. */
        List<EntryName> unsynced = List.of();

        Batch(Key key, Session session, SubmitRequest request, RpcRequest rpc) {
            this.key = key;
            this.session = session;
            this.request = request;
            this.rpc = rpc;
            this.commands = new ArrayList<>(request.getCommandsCount());
            for (Command command : request.getCommandsList()) {
                commands.add(CommandCodec.decode(command));
            }
        }

        /**
         * Marks the commands whose leases the mount has lost. For those it only asks for the
         * recorded replies.
         */
        void cancel() {
            for (int place : request.getCancelledList()) {
                if (place >= 0 && place < commands.size()) {
                    commands.set(place, commands.get(place).withRefusal(Errno.EIO));
                }
            }
        }
    }

    /** Commands applied since the start. */
    public long commandCount() {
        return commandCount;
    }

    void submit(RpcRequest rpc, Session session, SubmitRequest request) {
        if (disk.holdsBack(request)) {
            throw new RpcException(RpcStatus.BUSY, "the disk of the metadata server is full");
        }
        if (request.getServerIncarnation()
                != leases.table().incarnation(session.id(), incarnation)) {
            rpc.fail(RpcStatus.BUSY, "the metadata server has restarted: reclaim the leases first");
            return;
        }
        // An empty batch would share its sequence number with the next batch.
        if (request.getCommandsCount() == 0
                || request.getCommandsCount() > CommandQueue.BATCH_COMMANDS_MAX
                || request.getFirstSequence() < 1
                || request.getFirstSequence() > Long.MAX_VALUE / 2) {
            rpc.fail(RpcStatus.REFUSED, "bad batch");
            return;
        }
        Key key = new Key(session.id(), request.getFirstSequence());
        Batch earlier = running.get(key);
        if (earlier != null) {
            if (!earlier.request.getCommandsList().equals(request.getCommandsList())) {
                rpc.fail(RpcStatus.REFUSED, "another batch has this sequence number");
                return;
            }
            // A mount that has cancelled the whole batch need not wait for recalls. Whichever of
            // the two batches is applied first records the replies for both.
            if (request.getCancelledCount() < request.getCommandsCount()) {
                RpcRequest before = earlier.rpc;
                earlier.rpc = rpc;
                before.fail(RpcStatus.CANCELLED, "sent again");
                return;
            }
        }
        if (request.getCommandsList().stream().anyMatch(c -> c.getCreate().getOpen())) {
            leases.requireCapacity();
        }
        Batch batch = new Batch(key, session, request, rpc);
        running.put(key, batch);
        guarded(
                batch,
                () -> {
                    gate.screen(session, batch.commands);
                    batch.cancel();
                    clear(batch);
                });
    }

    /**
     * Runs one step of a batch. If the step throws, the batch must release its inodes to other
     * sessions, and the exception must not reach the unrelated request that happened to trigger the
     * step.
     */
    private void guarded(Batch batch, Runnable step) {
        try {
            step.run();
        } catch (RuntimeException e) {
            whenDurable(
                    () -> {
                        end(batch);
                        CallReplies.fail(batch.rpc, e);
                        release(batch);
                    });
        }
    }

    /**
     * Runs a step within the caller's time budget, or defers the batch. The budget is checked here
     * because one returned lease can unblock a thousand batches.
     */
    private void withinBudget(Batch batch, Runnable step) {
        String holder = batch.rpc.callerName();
        if (!batch.session.privileges().isUnprivileged()) {
            guarded(batch, step);
        } else if (gate.budgets().hasTime(holder)) {
            gate.budgets().runNow(holder, () -> guarded(batch, step));
        } else {
            beginAgain(batch);
        }
    }

    /**
     * Yields the inodes and the executor to others, and reschedules the batch. It then continues
     * like a retried batch: commands that were already applied get their recorded replies.
     */
    private void beginAgain(Batch batch) {
        batch.rpc = batch.rpc instanceof ContinuedCall ? batch.rpc : new ContinuedCall(batch.rpc);
        release(batch);
        gate.budgets().run(batch.rpc.callerName(), () -> guarded(batch, () -> clear(batch)));
    }

    /** The request of a batch that may already be partly applied. */
    private static final class ContinuedCall extends ForwardingRequest {
        ContinuedCall(RpcRequest rpc) {
            super(rpc);
        }

        /** Does nothing, because the first attempt has already reserved the heap. */
        @Override
        public void reserve(long heapBytes) {}

        /**
         * Reports BUSY as CANCELLED, because BUSY would tell the mount that nothing was applied.
         */
        @Override
        public void fail(RpcStatus status, String message) {
            super.fail(status == RpcStatus.BUSY ? RpcStatus.CANCELLED : status, message);
        }
    }

    /** Runs the step when all records so far are durable, or the log has failed. */
    private void whenDurable(Runnable step) {
        var _ = log.syncRead().whenCompleteAsync((_, _) -> step.run(), executor);
    }

    /** Lets other sessions have the inodes of the batch. */
    private void release(Batch batch) {
        long token = batch.token;
        List<EntryName> unsynced = batch.unsynced;
        batch.token = 0;
        batch.unsynced = List.of();
        if (token != 0) {
            leases.applied(token);
        }
        leases.unsyncedNames().end(unsynced);
    }

    /** Step 1: recalls leases, so that no other mount caches what is about to change. */
    private void clear(Batch batch) {
        long position = log.appliedPosition();
        batch.needs = log.read(tables -> needs(tables, batch));
        for (LeaseNeed need : batch.needs) {
            if (need.kind() == LeaseNeed.Kind.RECALL_CACHES) {
                leases.directFiles().onWritten(need.inode());
            } else if (need.kind() == LeaseNeed.Kind.RECALL_OTHERS) {
                leases.directFiles().onOtherMode(need.inode());
            }
        }
        leases.request(
                batch.session.id(),
                List.copyOf(batch.needs),
                new LeaseDriver.CallWaiter() {
                    @Override
                    public void granted(long token, List<LeaseState> states) {
                        batch.token = token;
                        withinBudget(batch, () -> onClear(batch, position));
                    }

                    @Override
                    public void refused() {
                        end(batch);
                        batch.rpc.fail(RpcStatus.SESSION_GONE, "the session is over");
                    }

                    @Override
                    public RpcRequest call() {
                        return batch.rpc;
                    }

                    @Override
                    public void expired() {
                        end(batch);
                        LeaseDriver.CallWaiter.super.expired();
                    }
                });
    }

    private Set<LeaseNeed> needs(Tables tables, Batch batch) {
        Map<InodeId, LeaseNeed> needs = new LinkedHashMap<>();
        SessionRow session = tables.session(batch.session.id());
        long lastAnswered = session == null ? 0 : session.answeredSequence();
        long sequence = batch.key.firstSequence();
        for (IssuedCommand issued : batch.commands) {
            if (issued.refusal() == null
                    && (sequence > lastAnswered
                            || tables.reply(batch.session.id(), sequence) == null)) {
                NamespaceCommand<?> command = issued.command();
                command.forEachTouched(
                        tables,
                        inode -> needs.merge(inode, need(command, inode), LeaseNeed::stronger));
            }
            sequence++;
        }
        needs.keySet().removeIf(inode -> isOfOtherVolume(tables, batch, inode));
        return new LinkedHashSet<>(needs.values());
    }

    private static LeaseNeed need(NamespaceCommand<?> command, InodeId touched) {
        if (command.isUnseen()) {
            return LeaseNeed.unseen(touched);
        }
        return command.changesOnlyContentsOf(touched)
                ? new LeaseNeed(touched, LeaseNeed.Kind.RECALL_CACHES)
                : LeaseNeed.clear(touched);
    }

    /** Inodes of other volumes are left out: the command refuses them, and changes nothing. */
    private boolean isOfOtherVolume(Tables tables, Batch batch, InodeId inode) {
        // A session has leases only in its own volume.
        return leases.held(batch.session.id(), inode).mode() == LeaseMode.NONE
                && NamespaceReads.isOfOtherVolume(tables, batch.session.volume(), inode);
    }

    /**
     * @param position the log position at which the required leases were determined
     */
    private void onClear(Batch batch, long position) {
        if (position != log.appliedPosition()
                && !batch.needs.containsAll(log.read(tables -> needs(tables, batch)))) {
            // During the wait, other commands changed the directory entries, which now refer to
            // other inodes.
            release(batch);
            clear(batch);
            return;
        }
        List<ChunkChange> exposed = log.read(tables -> exposedChunks(tables, batch));
        if (exposed.isEmpty()) {
            apply(batch);
        } else {
            fence(batch, exposed);
        }
    }

    /**
     * Step 2: finds the chunks that need fencing. These are the chunks that a live file would lose
     * while an evicted session could still write them (rule R11), and the chunks of a shared device
     * whose permissions change.
     *
     * <p>The chunks of a file that loses its last link are not included, because no application can
     * open that file again. The garbage collector fences them before any node drops them.
     */
    private List<ChunkChange> exposedChunks(Tables tables, Batch batch) {
        Set<InodeId> losing = new LinkedHashSet<>();
        for (int i = 0; i < batch.commands.size(); i++) {
            Command command = batch.request.getCommands(i);
            var set = command.getSetAttributes();
            boolean drops = command.hasClone() || (set.hasSize() && !set.getDecided());
            IssuedCommand issued = batch.commands.get(i);
            if (issued.refusal() == null
                    && ((drops && ends.isAnyEvicted())
                            || changesPermissionsOfDevice(tables, issued))) {
                issued.command().forEachTouched(tables, losing::add);
            }
        }
        List<ChunkChange> exposed = new ArrayList<>();
        for (InodeId id : losing) {
            InodeRow row = tables.inode(id);
            if (row != null
                    && row.volume() == batch.session.volume()
                    && row.attributes().isRegular()) {
                exposed.addAll(fences.beforeChange(tables, id));
            }
        }
        return exposed;
    }

    /**
     * Whether the command changes the permissions of a shared device. That requires fencing,
     * because the writers of a shared device hold no lease that the change would recall.
     */
    private static boolean changesPermissionsOfDevice(Tables tables, IssuedCommand issued) {
        InodeId inode =
                switch (issued.command()) {
                    case SetAttributesCommand c
                            when c.mode() != null
                                    || c.uid() != null
                                    || c.gid() != null
                                    || c.flags() != null ->
                            c.inode();
                    case SetXattrCommand c when c.name().equals(Acl.ACCESS) -> c.inode();
                    case RemoveXattrCommand c when c.name().equals(Acl.ACCESS) -> c.inode();
                    default -> null;
                };
        // A command that will be refused must not disturb the device's hosts.
        return inode != null
                && tables.inode(inode) instanceof InodeRow row
                && row.attributes().isSharedDevice()
                && (issued.caller().uid() == row.attributes().uid()
                        || issued.caller().capabilities() != 0);
    }

    private void fence(Batch batch, List<ChunkChange> exposed) {
        var _ =
                log.submitSynced(new ChunkTransaction(exposed))
                        .thenComposeAsync(fencer::fence, executor)
                        .thenCompose(fenced -> log.submit(new ChunkTransaction(fenced)))
                        .whenCompleteAsync(
                                (_, failure) -> {
                                    if (failure == null) {
                                        gate.budgets()
                                                .runNow(
                                                        batch.rpc.callerName(),
                                                        () -> guarded(batch, () -> apply(batch)));
                                        return;
                                    }
                                    LOG.warn(
                                            "Cannot fence chunks that an evicted mount may still write: {}",
                                            Futures.cause(failure).getMessage());
                                    release(batch);
                                    end(batch);
                                    batch.rpc.fail(
                                            RpcStatus.BUSY,
                                            "no majority of storage nodes for a fence");
                                },
                                executor);
    }

    /**
     * Step 3: writes one log record and waits until it is durable. A retried batch and a refused
     * command wait too, because their replies depend on earlier records.
     */
    private void apply(Batch batch) {
        if (isOutdated(batch)) {
            end(batch);
            failOutdated(batch);
            release(batch);
            return;
        }
        boolean isUnprivileged = batch.session.privileges().isUnprivileged();
        if (isUnprivileged) {
            gate.admit(batch.rpc.callerName(), batch.request, batch.commands);
        }
        var stamp =
                new AuditContext(batch.rpc.callerName(), clock.wallNs() / 1_000_000, disk.isFull());
        CommandObserver observer = watches.observer(batch.session.volume(), stamp);
        var command =
                new SubmitTransaction(
                        batch.session.id(),
                        batch.key.firstSequence(),
                        batch.commands,
                        batch.request.getAcknowledgedSequence(),
                        stamp,
                        observer,
                        batch.request.getReplay() ? List.of() : null);
        beginChangesOfEntries(batch);
        var applied = isUnprivileged ? log.submit(command) : command.submitTo(log);
        observer.onEnd(!applied.isCompletedExceptionally());
        if (batch.unsynced.isEmpty()
                && batch.needs.stream()
                        .allMatch(need -> need.kind() == LeaseNeed.Kind.RECALL_WRITER)) {
            // Nothing depends on access times, so updating them need not keep readers waiting.
            release(batch);
        }
        // The first commands of a batch that failed may be in the log.
        var _ =
                log.syncRead()
                        .thenCompose(_ -> applied)
                        .whenCompleteAsync(
                                (done, failure) ->
                                        guarded(batch, () -> onDurable(batch, done, failure)),
                                executor);
    }

    private void beginChangesOfEntries(Batch batch) {
        batch.unsynced =
                batch.commands.stream()
                        .filter(issued -> issued.refusal() == null)
                        .flatMap(issued -> issued.command().changedEntries().stream())
                        .toList();
        leases.unsyncedNames().begin(batch.unsynced);
        for (EntryName entry : batch.unsynced) {
            leases.sharedDirectories().onChange(batch.session.id(), entry.directory());
        }
    }

    /**
     * Sends the reply with the new leases, and only then releases the inodes to other sessions, so
     * that a mount receives every grant before its recall.
     */
    private void onDurable(
            Batch batch, Submitted<List<CommandResult>> done, @Nullable Throwable failure) {
        if (failure == null && done.result().size() < batch.commands.size() && !isOutdated(batch)) {
            dropLeasesOfRemoved(batch);
            beginAgain(batch);
            return;
        }
        end(batch);
        if (isOutdated(batch)) {
            failOutdated(batch);
        } else if (failure == null) {
            batch.rpc.reply(reply(batch, done));
            dropLeasesOfRemoved(batch);
        } else {
            fail(batch, failure);
        }
        release(batch);
    }

    /** Whether the session has been suspended since the batch arrived, or is about to be. */
    private boolean isOutdated(Batch batch) {
        SessionId id = batch.session.id();
        return leases.isOpen(id)
                && (!leases.table().isActive(id)
                        || leases.table().incarnation(id, incarnation)
                                != batch.request.getServerIncarnation());
    }

    /**
     * Fails the batch with CANCELLED, because BUSY would tell the mount that nothing was applied.
     */
    private static void failOutdated(Batch batch) {
        batch.rpc.fail(RpcStatus.CANCELLED, "the session is suspended");
    }

    /**
     * Drops the session's leases on removed inodes, because a mount forgets such a lease and never
     * returns it.
     */
    private void dropLeasesOfRemoved(Batch batch) {
        List<Command> commands = batch.request.getCommandsList();
        if (commands.stream().noneMatch(c -> c.hasUnlink() || c.hasRename() || c.hasPin())) {
            return;
        }
        Set<InodeId> used = new LinkedHashSet<>();
        batch.needs.forEach(need -> used.add(need.inode()));
        for (Command c : commands) {
            if (c.hasCreate() || c.hasPin()) {
                used.add(
                        new InodeId(c.hasPin() ? c.getPin().getInode() : c.getCreate().getInode()));
            }
        }
        log.read(tables -> used.stream().filter(inode -> tables.inode(inode) == null).toList())
                .forEach(inode -> leases.drop(batch.session.id(), inode));
    }

    private static void fail(Batch batch, Throwable failure) {
        boolean gone = Futures.cause(failure) instanceof FsException e && e.errno() == Errno.ESTALE;
        if (gone) {
            batch.rpc.fail(RpcStatus.SESSION_GONE, "the session is over");
        } else {
            CallReplies.fail(batch.rpc, failure);
        }
    }

    private SubmitReply reply(Batch batch, Submitted<List<CommandResult>> done) {
        commandCount += done.result().size();
        var reply = SubmitReply.newBuilder();
        boolean numbered = false;
        for (int i = 0; i < done.result().size(); i++) {
            CommandResult result = done.result().get(i);
            Command command = batch.request.getCommands(i);
            boolean opens =
                    command.hasCreate()
                            && command.getCreate().getOpen()
                            && result.getErrno() == 0
                            && result.hasInode()
                            && mayHaveMade(batch.session.privileges(), result);
            if (result.getErrno() == Errno.EBUSY.number()) {
                reportBusy(batch.session, batch.commands.get(i).command());
            }
            CommandResult leased = opens ? withLease(batch, command, result) : result;
            reply.addResults(
                    opens
                                    && batch.commands.get(i).command()
                                            instanceof CreateCommand create
                                    && create.buildsDirectory()
                            ? withMark(batch, leased)
                            : leased);
            numbered |= command.getCreate().getInode() != 0;
        }
        if (numbered) {
            SessionRow row = log.read(tables -> tables.session(batch.session.id()));
            reply.setInodePool(Wire.encode(row == null ? InodePool.EMPTY : row.pool()));
        }
        return reply.build();
    }

    private void reportBusy(Session session, NamespaceCommand<?> command) {
        if (log.read(tables -> ConstructionRules.barringCommand(tables, command, session.id()))
                instanceof ConstructionMark mark) {
            gate.busyDirectories.onRefused(session, mark);
        }
    }

    /** Tells a mount that it may queue changes in its new directory, and has to clear the mark. */
    private CommandResult withMark(Batch batch, CommandResult result) {
        var id = new InodeId(result.getInode().getInode());
        boolean builds =
                log.read(tables -> tables.inode(id)) instanceof InodeRow row
                        && ConstructionRules.isBuiltBy(row, batch.session.id());
        return result.toBuilder().setBuilds(builds).build();
    }

    /**
     * Whether this session could have created the inode in the result. A repeated sequence number
     * gets the recorded reply, which may belong to a different command.
     */
    private static boolean mayHaveMade(SessionPrivileges privileges, CommandResult result) {
        return privileges.role() != VolumeRole.READER
                && privileges.hasUid(result.getInode().getUid());
    }

    /**
     * Adds a WRITE lease to the result of a create. A session that has queued the create has been
     * using the inode since, so it always gets the lease, regardless of limits. This also applies
     * during the grace period, because a mount does not reclaim a lease whose grant it has not
     * seen.
     */
    private CommandResult withLease(Batch batch, Command command, CommandResult result) {
        InodeId id = new InodeId(result.getInode().getInode());
        SessionId session = batch.session.id();
        boolean made = command.getCreate().getInode() != 0 && !batch.request.getUndecided();
        // A retried command gets its recorded reply, and the file may have changed or gone since.
        InodeRow row = made ? null : log.read(tables -> tables.inode(id));
        if (!made
                && (row == null || row.attributes().version() != result.getInode().getVersion())) {
            return result;
        }
        LeaseState lease =
                made
                        ? leases.grantMade(session, id)
                        : leases.tryGrant(session, id, LeaseMode.WRITE);
        return lease == null
                ? result
                : result.toBuilder()
                        .setLease(Wire.encode(lease))
                        .setNoXattrs(row != null && log.read(tables -> tables.xattrs(id)).isEmpty())
                        .build();
    }

    private void end(Batch batch) {
        running.remove(batch.key, batch);
    }
}
