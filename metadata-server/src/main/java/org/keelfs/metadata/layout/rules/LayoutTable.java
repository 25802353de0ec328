package org.keelfs.metadata.layout.rules;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Invariant;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.access.QuotaBound;
import org.keelfs.metadata.access.Reachability;
import org.keelfs.metadata.access.SessionPermissions;
import org.keelfs.metadata.layout.rules.ChunkRequest.Pending;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.namespace.QuotaSearch;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.EarlyChunks;
import org.keelfs.namespace.Restores;
import org.keelfs.register.Hint;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Serves the chunk requests of sessions. It tracks in which epoch a session uses a chunk, who seals
 * the chunk, and what its last writer handed over (R2, R3, R4). {@link LayoutRules} makes each
 * decision; this class holds the in-memory state, makes conflicting requests wait, and tells the
 * driver what to do next. Confined to its driver, like the lease table that it consults.
 *
 * @param <R> the driver's request type
 */
public final class LayoutTable<R extends ChunkRequest> {
    /*
     * A request loops through these steps until every chunk has a reply:
     * 1. decide() replies where the tables and leases allow, and plans changes for the rest.
     * 2. The driver records the changes together, syncs them, and calls onRecorded() to reply.
     * 3. If another request changed a chunk first, that chunk is decided again.
     *
     * While a change is being written to the log, its position is closed to other requests. The
     * tables may already show the new epoch while its sealer is not yet known here, so another
     * session would conclude that nobody is sealing the epoch, and end it.
     */

    /** Maximum number of times that a chunk is decided again because another request changed it. */
    static final int ATTEMPTS_MAX = 4;

    /** The sealer of an epoch that the server seals. No session has this number. */
    private static final SessionId SERVER = new SessionId(0);

    /** Unfinished seals are forgotten after this time. The next requester gets a new epoch. */
    private static final long SEALING_KEPT_NS = 600_000_000_000L;

    /** Beyond this number the oldest seal is forgotten early. About 150 bytes each. */
    private static final int SEALINGS_MAX = 50_000;

    /** Maximum number of remembered hand-overs, at about 150 bytes each. */
    private static final int HANDED_OVER_MAX = 20_000;

    private final LeaseTable leases;
    private final LayoutRules rules;
    private final LongSupplier epochs;
    private final Placer placer;

    private final Map<ChunkId, Sealing> sealings = BoundedMap.fifo(SEALINGS_MAX);

    /**
     * The chunks that writers have handed over most recently. Any other chunk needs a new epoch.
     */
    private final Map<ChunkId, WholeChunk> handedOver = BoundedMap.fifo(HANDED_OVER_MAX);

    private final Set<ChunkPosition> closed = new LinkedHashSet<>();

    /** Chunks whose replica set is about to change. A frozen chunk has several positions. */
    private final Set<ChunkId> changing = new LinkedHashSet<>();

    /**
     * Requests that wait for a closed position, or for a chunk whose replica set is about to
     * change.
     */
    private List<R> waitingRequests = new ArrayList<>();

    /**
     * The volume of each snapshot that is being created or deleted. Requests for these volumes
     * wait.
     */
    private final List<Integer> held = new ArrayList<>();

    /** Sessions that may have obtained a writer's layout since their last YIELD. */
    private final Set<SessionId> writers = new LinkedHashSet<>();

    /** Chooses nodes for a new chunk. */
    public interface Placer {
        /**
         * Chooses the replica set. Throws {@link FsException} when there are too few nodes; EAGAIN
         * means that the caller should retry.
         */
        ReplicaSet position(VolumeRow volume, long epoch);

        /**
         * Whether a majority of these nodes can store a copy of their chunk, for a write or a trim.
         */
        default boolean hasSpaceToCopy(ReplicaSet replicas, boolean forBytes) {
            return true;
        }
    }

    /** The driver's next step for a request. */
    public enum Next {
        /** Every chunk of the request has a reply, which can now be sent. */
        ANSWER,
        /** Record its changes, then call {@link #onRecorded}. */
        RECORD,
        /** Have its needs met, call {@link ChunkRequest#onRecalled}, and decide again. */
        RECALL,
        /** Seal its unsettled chunks, call {@link ChunkRequest#onSettled}, and decide again. */
        SETTLE,
        /** The request waits. A later call of the table returns it. */
        WAIT
    }

    private static ChunkPosition positionOf(RequestedChunk want) {
        return new ChunkPosition(want.inode(), want.index());
    }

    /**
     * @param epochs allocates a new epoch
     */
    public LayoutTable(LeaseTable leases, LayoutRules rules, LongSupplier epochs, Placer placer) {
        this.leases = leases;
        this.rules = rules;
        this.epochs = epochs;
        this.placer = placer;
    }

    /**
     * Decides a new request, or a waiting request that another method of this table has returned.
     */
    public Next decide(R request, Tables tables, long nowNs) {
        Invariant.check(request.pending.isEmpty(), "a request is decided after it was recorded");
        if (!request.unsettled.isEmpty()) {
            return Next.SETTLE;
        }
        if (held.contains(request.volume)
                || request.wants.stream().anyMatch(want -> waits(want, tables))) {
            waitingRequests.add(request);
            return Next.WAIT;
        }
        VolumeRow volume = tables.volume(request.volume);
        QuotaSearch quotas = QuotaBound.search(tables, request.volume);
        var reach =
                new Reachability(
                        tables,
                        request.session,
                        request.privileges,
                        id -> leases.held(request.session, id).mode() != LeaseMode.NONE);
        for (int i = 0; i < request.answers.length; i++) {
            if (request.answers[i] == null) {
                try {
                    request.answers[i] = answer(request, i, volume, tables, quotas, reach, nowNs);
                } catch (FsException e) {
                    request.answers[i] = ChunkResult.refused(e.errno());
                }
            }
        }
        if (!request.toRecall.isEmpty()) {
            request.pending.clear();
            return Next.RECALL;
        }
        request.pending.keySet().forEach(i -> closed.add(positionOf(request.wants.get(i))));
        return request.pending.isEmpty() ? Next.ANSWER : Next.RECORD;
    }

    /**
     * Returns the chunk reply that may be sent along with a READ grant, in the task that grants the
     * lease (R13). Changes nothing.
     *
     * @param request asks for exactly one chunk, for reading
     * @return null if the session is unprivileged or the chunk is not OPEN in a readers' epoch
     */
    public @Nullable ChunkResult withGrant(R request, Tables tables, long nowNs) {
        RequestedChunk want = request.wants.getFirst();
        ChunkId id = tables.chunkAt(want.inode(), want.index());
        ChunkRow row = id == null ? null : tables.chunk(id);
        if (row == null
                || !row.opened()
                || row.lastWriter() != 0
                || row.exposed()
                || request.privileges.isUnprivileged()
                || want.inode().isInSnapshot()
                || leases.held(request.session, want.inode()).mode() != LeaseMode.READ
                || held.contains(request.volume)
                || waits(want, tables)) {
            return null;
        }
        Invariant.check(
                decide(request, tables, nowNs) == Next.ANSWER,
                "a reader joins an epoch of readers");
        ChunkResult answer = request.answers().getFirst();
        return answer.refusal() == null ? answer : null;
    }

    /**
     * Whether a writer would continue in the epoch of the previous one (R2) without waiting for
     * another request. Changes nothing.
     *
     * @param request asks for exactly one chunk, for reading
     */
    public boolean wouldTakeOver(R request, Tables tables, long nowNs) {
        RequestedChunk want = request.wants.getFirst();
        ChunkId id = tables.chunkAt(want.inode(), want.index());
        ChunkRow row = id == null ? null : tables.chunk(id);
        if (row == null || held.contains(request.volume) || waits(want, tables)) {
            return false;
        }
        LeaseState lease = leases.held(request.session, want.inode());
        return decide(request, row, ask(request, lease, want, row, tables), nowNs)
                == LayoutDecision.TAKE_OVER;
    }

    private LayoutRules.Ask ask(
            R request,
            LeaseState lease,
            RequestedChunk want,
            @Nullable ChunkRow row,
            Tables tables) {
        return new LayoutRules.Ask(
                request.session,
                lease,
                want,
                row == null ? null : handedOver.get(row.id()),
                leases.lastEviction(),
                row != null && tables.snapshots().shares(want.inode(), want.index()));
    }

    private boolean waits(RequestedChunk want, Tables tables) {
        return closed.contains(positionOf(want))
                || (!changing.isEmpty()
                        && changing.contains(tables.chunkAt(want.inode(), want.index())));
    }

    /** Returns the reply for one requested chunk, or null if a change must come first. */
    private @Nullable ChunkResult answer(
            R request,
            int i,
            @Nullable VolumeRow volume,
            Tables tables,
            QuotaSearch quotas,
            Reachability reach,
            long nowNs) {
        if (leases.isOpen(request.session) && !leases.isActive(request.session)) {
            return ChunkResult.refused(Errno.EAGAIN); // It was suspended while the request waited.
        }
        RequestedChunk want = request.wants.get(i);
        InodeRow inode = tables.inode(want.inode());
        boolean reachable =
                inode == null
                        ? EarlyChunks.areAllowed(tables, request.session, want.inode())
                        : inode.volume() == request.volume;
        if (!reachable || volume == null) {
            return ChunkResult.refused(Errno.ESTALE);
        }
        want = allowed(request, want, inode, tables, reach);
        if (inode != null && !inode.attributes().isRegular()) {
            return ChunkResult.refused(Errno.EINVAL);
        }
        if (want.use() == RequestedChunk.Use.SHARED
                && (inode == null || !inode.attributes().isSharedDevice())
                && leases.held(request.session, want.inode()).mode() != LeaseMode.DIRECT) {
            return ChunkResult.refused(Errno.EPERM);
        }
        boolean inFile = FileSize.hasChunk(want.index(), volume.chunkBytes());
        ChunkId id = inFile ? tables.chunkAt(want.inode(), want.index()) : null;
        Errno restored = id == null ? null : Restores.refusal(tables, id);
        if (restored != null) {
            return ChunkResult.refused(restored);
        }
        ChunkRow row = id == null ? null : tables.chunk(id);
        // No other session can have a lease on a file that this session has yet to create.
        LeaseState lease =
                inode == null
                        ? new LeaseState(want.inode(), LeaseMode.WRITE, 0, 0)
                        : leases.held(request.session, want.inode());
        LayoutRules.Ask ask = ask(request, lease, want, row, tables);
        if (ask.isWriter()
                || ask.isShared()
                || (row != null && row.lastWriter() == request.session.value())) {
            writers.add(request.session);
        }
        PackedChunkRow packed = id == null || row != null ? null : tables.packs().packed(id);
        LayoutDecision decision =
                packed == null ? decide(request, row, ask, nowNs) : rules.decidePacked(ask);
        if (inFile && decision.makesChunk() && !ask.isOnlyReference(row)) {
            QuotaBound.requireChunk(
                    tables,
                    quotas,
                    request.volume,
                    inode,
                    FileSize.chunkEnd(want.index(), volume.chunkBytes()));
        }
        if (rules.needsRecall(ask, decision) && !request.recalled.contains(want.inode())) {
            request.toRecall.add(want.inode());
            return null;
        }
        return packed == null
                ? carryOut(request, i, ask, row, decision, volume)
                : switch (decision) {
                    case PACKED -> ChunkResult.of(packed);
                    case OVERLAY -> later(request, i, overlay(ask, packed, volume));
                    default -> ChunkResult.refused(Errno.ENOLCK);
                };
    }

    private Pending overlay(LayoutRules.Ask ask, PackedChunkRow packed, VolumeRow volume) {
        long epoch = epochs.getAsLong();
        ReplicaSet replicas = placer.position(volume, epoch);
        return new Pending(
                new ChunkChange.OverPack(
                        positionOf(ask.want()), packed.id(), epoch, writer(null, ask), replicas),
                null,
                null);
    }

    private LayoutDecision decide(
            R request, @Nullable ChunkRow row, LayoutRules.Ask ask, long nowNs) {
        Sealing sealing = row == null ? null : sealings.get(row.id());
        boolean sealerLives = row != null && sealing != null && lives(row, sealing);
        LayoutDecision decision = rules.decide(row, ask, sealing, sealerLives, nowNs);
        return decision == LayoutDecision.GO_ON && isFromBeforeSuspension(request, row)
                ? LayoutDecision.FRESH
                : decision;
    }

    /**
     * Whether the session's epoch predates its suspension. Such an epoch is never continued,
     * because its writes would not mark the file as changed for later suspensions.
     */
    private boolean isFromBeforeSuspension(R request, @Nullable ChunkRow row) {
        return row != null
                && row.lastWriter() == request.session.value()
                && row.epoch() < leases.suspendedAt(request.session);
    }

    /**
     * Restricts a chunk request to what the session's permissions allow. Throws if they forbid it.
     */
    private RequestedChunk allowed(
            R request,
            RequestedChunk want,
            @Nullable InodeRow inode,
            Tables tables,
            Reachability reach) {
        SessionPrivileges privileges = request.privileges;
        if (want.use() == RequestedChunk.Use.SPARE) {
            FsException.require(
                    inode == null && tables.chunkAt(want.inode(), want.index()) == null,
                    Errno.EEXIST,
                    "too late for a spare chunk");
        }
        if (want.inode().isInSnapshot()) {
            FsException.require(
                    !want.write()
                            && want.use() != RequestedChunk.Use.CHANGE
                            && want.use() != RequestedChunk.Use.SHARED,
                    Errno.EROFS,
                    "a snapshot is read-only");
        }
        if (!privileges.isUnprivileged()) {
            return want;
        }
        if (inode == null) {
            FsException.require(
                    privileges.role() == VolumeRole.WRITER,
                    Errno.EROFS,
                    "a reader creates no file");
            return want;
        }
        FsException.require(
                reach.includes(inode)
                        && SessionPermissions.allows(
                                tables, privileges, inode, SessionPermissions.Use.READ),
                Errno.EACCES,
                "no permission to read");
        if (SessionPermissions.allows(tables, privileges, inode, SessionPermissions.Use.WRITE)) {
            return want;
        }
        // A reader in a SHARED epoch has to write values back, and so could modify data.
        FsException.require(
                !want.write() && want.use() != RequestedChunk.Use.SHARED,
                SessionPermissions.refusal(privileges, SessionPermissions.Use.WRITE),
                "no permission to write");
        return want.readOnly();
    }

    private @Nullable ChunkResult carryOut(
            R request,
            int i,
            LayoutRules.Ask ask,
            @Nullable ChunkRow row,
            LayoutDecision decision,
            VolumeRow volume) {
        RequestedChunk want = ask.want();
        long writer = writer(row, ask);
        if (row == null) {
            boolean inFile = FileSize.hasChunk(want.index(), volume.chunkBytes());
            return switch (decision) {
                case ABSENT -> ChunkResult.ABSENT;
                case CREATE -> later(request, i, create(want, writer, volume, inFile));
                default -> ChunkResult.refused(Errno.ENOLCK);
            };
        }
        if (decision != LayoutDecision.TAKE_OVER && rules.endsWrites(ask, request.privileges)) {
            handedOver.remove(row.id());
        }
        Sealing sealing = sealings.get(row.id());
        return switch (decision) {
            // A second seal by the server would be a second sealer (R3).
            case CONTINUE_SEAL ->
                    request.maySeal(row)
                            ? ChunkResult.of(row, sealing == null ? null : sealing.hint())
                            : later(request, i, draw(want, row, writer));
            case GO_ON -> ChunkResult.of(row, sealing == null ? null : sealing.hint());
            case FRESH -> later(request, i, draw(want, row, writer));
            case TAKE_OVER -> later(request, i, takeOver(want, row, writer));
            // Readers would get a copy that its nodes cannot open.
            case COPY ->
                    ask.changes() && !placer.hasSpaceToCopy(row.replicas(), want.write())
                            ? ChunkResult.refused(Errno.ENOSPC)
                            : later(request, i, copy(want, row, writer));
            case SETTLE ->
                    request.attempts < ATTEMPTS_MAX
                            ? later(
                                    request,
                                    i,
                                    new Pending(
                                            draw(want, row, 0).change(), row.hint(), null, true))
                            : ChunkResult.refused(Errno.EAGAIN);
            case WAIT -> ChunkResult.refused(Errno.EAGAIN);
            default -> ChunkResult.refused(Errno.ENOLCK);
        };
    }

    /** The {@link ChunkRow#lastWriter} of an epoch that this request begins. */
    private static long writer(@Nullable ChunkRow row, LayoutRules.Ask ask) {
        if (ask.isShared()) {
            return ChunkRow.SHARED;
        }
        boolean writes = row == null || (ask.isWriter() && !LayoutRules.asReader(row, ask));
        return writes ? ask.session().value() : 0;
    }

    private static @Nullable ChunkResult later(ChunkRequest request, int i, Pending pending) {
        request.pending.put(i, pending);
        return null;
    }

    private boolean lives(ChunkRow row, Sealing sealing) {
        if (sealing.sealer().equals(SERVER)) {
            return true;
        }
        return leases.isActive(sealing.sealer())
                && (row.isShared()
                        || leases.held(sealing.sealer(), sealing.inode())
                                .mode()
                                .covers(LeaseMode.READ));
    }

    private Pending create(RequestedChunk want, long writer, VolumeRow volume, boolean inFile) {
        if (want.wrappedKey().length == 0 || !inFile) {
            throw new FsException(Errno.EINVAL, "a new chunk needs a wrapped key and an index");
        }
        long epoch = epochs.getAsLong();
        ReplicaSet replicas = placer.position(volume, epoch);
        return new Pending(
                new ChunkChange.Create(
                        want.inode(), want.index(), epoch, writer, want.wrappedKey(), replicas),
                null,
                null);
    }

    /**
     * Plans a copy, which each node of the frozen chunk makes from its own replica (decision 0070).
     */
    private Pending copy(RequestedChunk want, ChunkRow row, long writer) {
        long created = epochs.getAsLong();
        return new Pending(
                new ChunkChange.Copy(
                        want.inode(), want.index(), row.id(), created, epochs.getAsLong(), writer),
                null,
                null);
    }

    private Pending draw(RequestedChunk want, ChunkRow row, long writer) {
        long epoch = epochs.getAsLong();
        return new Pending(
                new ChunkChange.Draw(
                        row.id(), want.inode(), want.index(), row.epoch(), epoch, writer),
                row.hint(),
                null);
    }

    private Pending takeOver(RequestedChunk want, ChunkRow row, long writer) {
        var change =
                new ChunkChange.TakeOver(row.id(), want.inode(), want.index(), row.epoch(), writer);
        return new Pending(change, null, handedOver.get(row.id()));
    }

    /** Notes a recorded hand-over, in which a writer left every replica of the chunk complete. */
    public void onHandedOver(WholeChunk whole) {
        handedOver.remove(whole.chunk());
        if (whole.counter() != 0) {
            handedOver.put(whole.chunk(), whole);
        }
    }

    /**
     * The changes of a request are in the log.
     *
     * @param rows the result of each change, in the order of {@link ChunkRequest#changes}; empty
     *     where the change came too late
     * @return requests to be decided now, this one first
     */
    public List<R> onRecorded(R request, List<Optional<ChunkRow>> rows, long nowNs) {
        int next = 0;
        for (var entry : request.pending.entrySet()) {
            int i = entry.getKey();
            ChunkRow row = rows.get(next++).orElse(null);
            if (row != null) {
                Hint hint = entry.getValue().hint();
                InodeId inode = request.wants.get(i).inode();
                if (!row.opened()) {
                    SessionId sealer = entry.getValue().settles() ? SERVER : request.session;
                    Sealing last = sealings.remove(row.id());
                    int timeouts =
                            last != null && rules.isOverdue(last, nowNs) ? last.timeouts() + 1 : 0;
                    var sealing = new Sealing(row.epoch(), sealer, inode, nowNs, hint, timeouts);
                    sealings.put(row.id(), sealing);
                }
                if (entry.getValue().settles()) {
                    request.unsettled.add(ChunkResult.of(row, hint));
                    continue;
                }
                WholeChunk before = entry.getValue().before();
                request.answers[i] =
                        before == null
                                ? ChunkResult.of(row, hint)
                                : ChunkResult.takenOver(row, before);
            } else if (request.attempts >= ATTEMPTS_MAX) {
                request.answers[i] = ChunkResult.refused(Errno.EAGAIN);
            }
        }
        request.attempts++;
        List<R> ready = new ArrayList<>();
        ready.add(request);
        ready.addAll(onFailed(request));
        return ready;
    }

    /**
     * Signals that the changes of a request did not reach the log, and that the driver abandons it.
     *
     * @return requests to be decided now
     */
    public List<R> onFailed(R request) {
        request.pending.keySet().forEach(i -> closed.remove(positionOf(request.wants.get(i))));
        request.pending.clear();
        return takeBehind();
    }

    /**
     * Signals that the replica set of a chunk is about to change (R9). Requests for the chunk wait
     * until {@link #endChange}. Its position is not closed, because all old generations of a chunk
     * name that position too.
     *
     * @return false if the chunk is already changing or its position is closed; try again later
     */
    public boolean beginChange(ChunkRow row) {
        return !closed.contains(new ChunkPosition(row.inode(), row.index()))
                && changing.add(row.id());
    }

    /**
     * Signals that the change of the replica set has finished.
     *
     * @return requests to be decided now
     */
    public List<R> endChange(ChunkRow row) {

        changing.remove(row.id());
        return takeBehind();
    }

    /**
     * Blocks the requests for a volume while one of its snapshots is created or deleted. They wait
     * until every hold has been matched by a {@link #release}.
     */
    public void hold(int volume) {
        held.add(volume);
    }

    /**
     * Releases a hold once the snapshot's record is durable, or has failed.
     *
     * @param yielded sessions that have replied to YIELD during the hold
     * @return requests to be decided now
     */
    public List<R> release(int volume, Collection<SessionId> yielded) {
        held.remove(Integer.valueOf(volume));
        yielded.forEach(writers::remove);
        return takeBehind();
    }

    /** The session may have a writer's layout from an earlier term of the server. */
    public void onRecovered(SessionId session) {
        writers.add(session);
    }

    /**
     * Whether a snapshot must wait for this session's replies, because the session may have dirty
     * data or a writer's layout.
     */
    public boolean mayWrite(SessionId session) {
        return leases.isOpen(session)
                && !leases.isSuspended(session)
                && (writers.contains(session) || !leases.writable(session, 1).isEmpty());
    }

    private List<R> takeBehind() {
        List<R> ready = waitingRequests;
        waitingRequests = new ArrayList<>();
        return ready;
    }

    /** Whether this session is the one that seals the chunk in this epoch (R3). */
    public boolean isSealer(SessionId session, ChunkId chunk, long epoch) {
        Sealing sealing = sealings.get(chunk);
        return sealing != null && sealing.epoch() == epoch && sealing.sealer().equals(session);
    }

    /** Signals that the seal of this epoch has finished. */
    public void onSealed(ChunkId chunk, long epoch) {
        Sealing sealing = sealings.get(chunk);
        if (sealing != null && sealing.epoch() == epoch) {
            sealings.remove(chunk);
        }
    }

    /** Periodically forgets closed sessions and old unfinished seals. */
    public void onTick(long nowNs) {
        writers.removeIf(session -> !leases.isOpen(session));
        sealings.values().removeIf(sealing -> nowNs - sealing.sinceNs() > SEALING_KEPT_NS);
    }
}
