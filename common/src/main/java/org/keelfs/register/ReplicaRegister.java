package org.keelfs.register;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.RegisterReply.Reason;
import org.keelfs.register.RegisterReply.Refused;
import org.keelfs.register.RegisterRequest.Fetch;
import org.keelfs.register.RegisterRequest.Install;
import org.keelfs.register.RegisterRequest.Probe;
import org.keelfs.register.RegisterRequest.Promise;
import org.keelfs.register.RegisterRequest.Read;
import org.keelfs.register.RegisterRequest.Stage;
import org.keelfs.register.RegisterRequest.Stamps;
import org.keelfs.register.RegisterRequest.Write;
import org.keelfs.register.ReplicaState.Status;

/**
 * The storage node's side of the replication protocol (DESIGN, "Registers", and rules R11 and R12).
 * For each request it checks the replica's promised and sealed epochs in the {@link ReplicaTable},
 * and decides what to log and what to reply. It emits these decisions as {@link ReplicaEffects},
 * which the node's service carries out. It keeps no state itself, and is confined to the thread
 * that owns the table.
 *
 * @param <R> the driver's token for one request
 */
public class ReplicaRegister<R> {
    /* Every reply carries a log position that covers all that the client can conclude from it. This
     * is always the promise and the seal, and the sectors whose timestamps decided the reply. With
     * a digest it is the whole chunk. Positions only grow, so a reply after an append needs only
     * the position of that append. */
    private final ReplicaTable table;

    public ReplicaRegister(ReplicaTable table) {
        this.table = table;
    }

    /** Whether a request is a write of an epoch that is over, so that it will store nothing. */
    public boolean isStaleWrite(RegisterRequest request) {
        var state = table.state(request.chunk());
        return request instanceof Write
                && (state == null ? request.epoch() <= table.floor() : fenced(request, state));
    }

    /** Handles one request. It gets exactly one reply, now or later. */
    public void onRequest(
            R token, RegisterRequest request, Membership membership, ReplicaEffects<R> out) {
        if (!membership.member()) {
            out.reply(token, new Refused(Reason.NOT_A_MEMBER), 0);
            return;
        }
        var state = table.state(request.chunk());
        if (isNonVoting(membership) && !heals(request, membership)) {
            onNonVoting(token, request, state, out);
        } else if (state == null) {
            onUnknown(token, request, membership, out);
        } else if (state.status() != Status.LIVE) {
            onUnusable(token, request, state, out);
        } else if (fenced(request, state)) {
            out.reply(
                    token,
                    new RegisterReply.Stale(state.promised()),
                    table.sealPosition(request.chunk()));
        } else if (lacksOrigin(membership, state)) {
            onUncopied(token, request, state, out);
        } else {
            answer(token, request, sealedIfNew(request, membership, state), out);
        }
    }

    /**
     * Returns whether this store may lack data that its node acknowledged as a member of this set
     * (R12). Only a new commit of the set clears this state, so that the metadata server knows
     * which copy of a store votes.
     */
    protected boolean isNonVoting(Membership membership) {
        return table.nonVoting().covers(membership.since());
    }

    private boolean isOld(ReplicaState state) {
        return state.sealed() < table.nonVoting().before();
    }

    /** Healing may read a non-voting replica and bring it up to date. None of this is a vote. */
    private static boolean heals(RegisterRequest request, Membership membership) {
        return membership.heals()
                && switch (request) {
                    case Stamps _, Fetch _, Stage _, Install _ -> true;
                    case Promise _, Probe _, Read _, Write _ -> false;
                };
    }

    /**
     * A non-voting replica gives no vote. It ends the epoch of a writer only if it was sealed
     * again.
     */
    private void onNonVoting(
            R token, RegisterRequest request, @Nullable ReplicaState known, ReplicaEffects<R> out) {
        if (known != null && !isOld(known) && request.epoch() < known.sealed()) {
            out.reply(
                    token,
                    new RegisterReply.Stale(known.promised()),
                    table.sealPosition(request.chunk()));
        } else if (request instanceof Read || request instanceof Write) {
            out.reply(token, new RegisterReply.Unsealed(0), 0);
        } else {
            out.reply(token, new Refused(Reason.NON_VOTING), 0);
        }
    }

    /*
     * A copy of a frozen chunk begins with the contents of its origin, not with zeros. Each
     * replica copies them from the origin on its own node, before it votes. It is then sealed in
     * the copy's first epoch, which has no writes, so a replica that copies late never hides a
     * write. If the node's replica of the origin is out of date, the driver leaves the origin out,
     * and the replica votes without the contents. The sealer never interprets such votes as zeros
     * (CopySeal).
     */

    /**
     * Whether this replica still has to copy its origin. False once it has voted without the
     * contents: its promise then forbids the copying, even if the origin has caught up.
     */
    protected boolean lacksOrigin(Membership membership, ReplicaState state) {
        var origin = membership.origin();
        return origin != null
                && state.status() == Status.LIVE
                && state.sealed() == 0
                && state.promised() <= origin.createdEpoch();
    }

    /**
     * Handles a request for a replica that has not copied its origin yet. It neither votes nor
     * promises, because a promise above the copy's first epoch would forbid the copying. A healer
     * may bring the contents (STAMPS, FETCH, STAGE, INSTALL) from a replica that has them.
     */
    private void onUncopied(
            R token, RegisterRequest request, ReplicaState state, ReplicaEffects<R> out) {
        switch (request) {
            case Promise _, Probe _ -> out.reply(token, new Refused(Reason.UNCOPIED), 0);
            case Read _, Write _ -> out.reply(token, new RegisterReply.Unsealed(0), 0);
            case Stamps _, Fetch _, Stage _, Install _ -> answer(token, request, state, out);
        }
    }

    /**
     * Whether the driver must first try to copy the origin: {@link #frozen} at the origin, then
     * {@link #onCopy} here. If this node lacks the contents, the request runs without an origin.
     */
    public boolean wantsCopy(RegisterRequest request, Membership membership) {
        boolean votes = request instanceof Promise || request instanceof Stamps;
        var known = table.state(request.chunk());
        boolean stale = known == null ? request.epoch() <= table.floor() : fenced(request, known);
        return votes
                && membership.member()
                && !isNonVoting(membership)
                && !stale
                && lacksOrigin(membership, known == null ? ReplicaState.UNKNOWN : known);
    }

    /**
     * The digest of the frozen contents, or null if this replica missed the seal that froze them.
     */
    public @Nullable Digest frozen(Membership.CopySource origin) {
        var state = table.state(origin.chunk());
        return state != null
                        && state.status() == Status.LIVE
                        && !isOld(state)
                        && state.sealed() >= origin.frozenEpoch()
                ? state.digest()
                : null;
    }

    /**
     * Applies one step of copying the origin from this node's own replica of it. The steps are any
     * number of STAGEs and then an INSTALL, in the copy's creation epoch. The floor is not checked,
     * because the request that triggered the copy is above it.
     *
     * @param first whether this is the first step. At a later step, an unknown chunk means that the
     *     copy was dropped
     */
    public void onCopy(R token, RegisterRequest step, boolean first, ReplicaEffects<R> out) {
        var known = table.state(step.chunk());
        var state = known == null ? ReplicaState.UNKNOWN : known;
        boolean lost = known == null && !first;
        boolean empty = state.status() == Status.LIVE && state.sealed() == 0;
        Invariant.check(step instanceof Stage || step instanceof Install, "%s copies", step);
        if (lost || !empty || state.promised() > step.epoch()) {
            out.reply(token, new Refused(Reason.UNCOPIED), 0);
        } else {
            answer(token, step, state, out);
        }
    }

    /**
     * Stores values for a replica that is about to become a member (R9). They take effect at once,
     * without a promise or a seal, so the replica has no vote. The INSTALL that changes the set
     * brings the rest. A tombstone keeps its promise, and an unknown chunk begins above the floor
     * (R11), because an old request may still arrive.
     *
     * @return false when this node has a replica of its own
     */
    public boolean onFill(ChunkId chunk, List<ValueRun> values, ReplicaEffects<R> out) {
        var known = table.state(chunk);
        var state = known == null ? ReplicaState.UNKNOWN.promising(table.floor() + 1) : known;
        if (state.status() == Status.DAMAGED || state.sealed() != 0) {
            return false;
        }
        var change = new FixPreview(table, chunk, true);
        values.forEach(value -> change.replace(value.run(), value.timestamp(), value.isHole()));
        var next =
                new ReplicaState(Status.LIVE, state.promised(), 0, change.digest(state.digest()));
        append(new ReplicaRecord.Put(chunk, next, values), out);
        return true;
    }

    /**
     * Stores values that this member has read from the others, in an epoch that is recorded as OPEN
     * (R7). Each value replaces older sectors, as a late WRITE would. The replica promises the
     * epoch, and keeps its seal. A later promise stops the catch-up, because a sealer relies on the
     * digest reported with it. A damaged replica or a tombstone begins empty, and only in a later
     * epoch than its promise, because a majority was then sealed without it (R12).
     *
     * @return false if the replica accepts nothing in this epoch
     */
    public boolean onCatchUp(
            ChunkId chunk, long epoch, List<ValueRun> values, ReplicaEffects<R> out) {
        var known = table.state(chunk);
        var state = known == null ? ReplicaState.UNKNOWN : known;
        boolean promisedLater =
                state.status() == Status.LIVE
                        ? state.promised() > epoch
                        : state.promised() >= epoch;
        if (promisedLater || (known == null && epoch <= table.floor())) {
            return false;
        }
        var wins = new ArrayList<ValueRun>();
        var change = new FixPreview(table, chunk, true);
        for (ValueRun value : values) {
            for (StampRun there : StampMap.cover(value.run(), table.stamps(chunk, value.run()))) {
                if (catchesUp(value.timestamp(), there.timestamp())) {
                    wins.add(value.within(there.run()));
                    change.replace(there.run(), value.timestamp(), value.isHole());
                }
            }
        }
        if (!wins.isEmpty()) {
            var next =
                    new ReplicaState(
                            Status.LIVE, epoch, state.sealed(), change.digest(state.digest()));
            append(new ReplicaRecord.Put(chunk, next, wins), out);
        }
        return true;
    }

    /** Whether a value of a catch-up replaces one that is in place. */
    protected boolean catchesUp(Timestamp read, Timestamp inPlace) {
        return read.isAfter(inPlace);
    }

    /**
     * Repairs damaged sectors of this replica with data from another one. A value is used only
     * where exactly its timestamp is stored, because a timestamp identifies the same bytes on every
     * replica. No version changes, so neither the promise nor the seal matters.
     *
     * @return the number of repaired sectors
     */
    public int onRepair(ChunkId chunk, List<ValueRun> values, ReplicaEffects<R> out) {
        var state = table.state(chunk);
        if (state == null || state.status() != Status.LIVE) {
            return 0;
        }
        var repaired = new ArrayList<ValueRun>();
        for (ValueRun value : values) {
            for (StampRun there : table.stamps(chunk, value.run())) {
                if (!value.isHole()
                        && !there.hole()
                        && there.timestamp().equals(value.timestamp())
                        && table.damaged(chunk, there.run())) {
                    repaired.add(value.within(there.run()));
                }
            }
        }
        if (!repaired.isEmpty()) {
            append(new ReplicaRecord.Put(chunk, state, repaired), out);
        }
        return repaired.stream().mapToInt(value -> value.run().count()).sum();
    }

    /**
     * A new chunk needs no seal (R11): a WRITE in its creation epoch seals it. This holds even if
     * an earlier query made the chunk known, because the chunk is still empty.
     */
    private static ReplicaState sealedIfNew(
            RegisterRequest request, Membership membership, ReplicaState state) {
        boolean begins =
                request instanceof Write
                        && membership.createdEpoch() == request.epoch()
                        && state.sealed() == 0
                        && state.digest().equals(Digest.EMPTY); // not a chunk that moves here (R9)
        return begins ? ReplicaState.sealedIn(request.epoch(), Digest.EMPTY) : state;
    }

    /**
     * Returns whether an epoch later than the operation's is promised. The epochs of the values do
     * not matter. STAMPS and FETCH with epoch 0 are exempt: they fill a joining node (R9), whose
     * copy has no vote, so any epoch will do. Otherwise, mounts that take turns with a chunk would
     * abort every such copy.
     */
    protected boolean fenced(RegisterRequest request, ReplicaState state) {
        boolean fills =
                request.epoch() == 0 && (request instanceof Stamps || request instanceof Fetch);
        return request.epoch() < state.promised() && !fills;
    }

    /**
     * Handles a request for an unknown chunk. By R11 the node never had the chunk, unless the
     * request's epoch is at or below the floor.
     */
    private void onUnknown(
            R token, RegisterRequest request, Membership membership, ReplicaEffects<R> out) {
        if (request.epoch() <= table.floor()) {
            out.reply(token, new RegisterReply.Stale(table.floor()), table.floorPosition());
        } else if (request instanceof Read || request instanceof Probe) {
            out.reply(token, new Refused(Reason.UNKNOWN_CHUNK), 0);
        } else if (lacksOrigin(membership, ReplicaState.UNKNOWN)) {
            onUncopied(token, request, ReplicaState.UNKNOWN, out);
        } else {
            answer(token, request, sealedIfNew(request, membership, ReplicaState.UNKNOWN), out);
        }
    }

    /**
     * Handles a request for a tombstone or a damaged replica (R11, R12). These have no vote, and
     * accept only an INSTALL of a later epoch and the fixes staged for it. Their promise does not
     * change before that.
     */
    private void onUnusable(
            R token, RegisterRequest request, ReplicaState state, ReplicaEffects<R> out) {
        ChunkId chunk = request.chunk();
        boolean later = request.epoch() > state.promised();
        if (later && request instanceof Install install) {
            install(token, install, state, out);
        } else if (later && request instanceof Stage(var _, long epoch, var fixes)) {
            long position = out.append(new ReplicaRecord.Stage(chunk, state, epoch, fixes));
            out.reply(token, new RegisterReply.Staged(), position);
        } else if (state.status() == Status.TOMBSTONE || request.epoch() < state.promised()) {
            out.reply(token, new RegisterReply.Stale(state.promised()), table.sealPosition(chunk));
        } else {
            out.reply(token, new Refused(Reason.DAMAGED), 0);
        }
    }

    /**
     * Serves a request whose epoch is not below the promised one. The promise is raised to that
     * epoch, and is durable before the reply.
     */
    private void answer(
            R token, RegisterRequest request, ReplicaState state, ReplicaEffects<R> out) {
        switch (request) {
            case Promise promise -> promise(token, promise, state, out);
            case Stamps(var chunk, long epoch, var range) -> {
                raise(chunk, epoch, state, out);
                out.reply(
                        token,
                        new RegisterReply.StampsAnswer(
                                table.stamps(chunk, range), state.sealed(), state.digest()),
                        table.position(chunk));
            }
            case Fetch(var chunk, long epoch, var run) -> {
                raise(chunk, epoch, state, out);
                out.replyValues(token, chunk, run, runPosition(chunk, run));
            }
            case Stage stage -> stage(token, stage, state, out);
            case Install install -> install(token, install, state, out);
            case Write write -> write(token, write, state, out);
            case Read(var chunk, long epoch, var run) -> {
                raise(chunk, epoch, state, out);
                if (state.sealed() == epoch) {
                    out.replyValues(token, chunk, run, runPosition(chunk, run));
                } else {
                    unsealed(token, chunk, state, out);
                }
            }
            case Probe(var chunk, long epoch) -> {
                raise(chunk, epoch, state, out);
                out.reply(token, new RegisterReply.ProbeOk(), table.sealPosition(chunk));
            }
        }
    }

    private void promise(R token, Promise promise, ReplicaState state, ReplicaEffects<R> out) {
        ChunkId chunk = promise.chunk();
        var next = state.promising(promise.epoch());
        var hint = promise.hint();
        if (hint != null
                && hint.sealed() == state.sealed()
                && hint.digest().equals(state.digest())) {
            next = ReplicaState.sealedIn(promise.epoch(), state.digest());
        }
        if (!next.equals(state)) {
            append(new ReplicaRecord.State(chunk, next), out);
        }
        out.reply(
                token,
                new RegisterReply.Promised(next.sealed(), next.digest()),
                table.position(chunk));
    }

    private void stage(R token, Stage stage, ReplicaState state, ReplicaEffects<R> out) {
        ChunkId chunk = stage.chunk();
        if (state.sealed() >= stage.epoch()) {
            out.reply(
                    token,
                    new RegisterReply.Have(state.sealed(), state.digest()),
                    table.position(chunk));
            return;
        }
        var next = state.promising(stage.epoch());
        long position =
                out.append(new ReplicaRecord.Stage(chunk, next, stage.epoch(), stage.fixes()));
        out.reply(token, new RegisterReply.Staged(), position);
    }

    private void install(R token, Install install, ReplicaState state, ReplicaEffects<R> out) {
        ChunkId chunk = install.chunk();
        if (state.status() == Status.LIVE && state.sealed() >= install.epoch()) {
            out.reply(
                    token,
                    new RegisterReply.Have(state.sealed(), state.digest()),
                    table.position(chunk));
            return;
        }
        var staged = table.staged(chunk, install.epoch());
        var change = new FixPreview(table, chunk, state.status() == Status.LIVE);
        staged.forEach(fix -> change.replace(fix.run(), fix.timestamp(), fix.hole()));
        install.fixes().forEach(fix -> change.replace(fix.run(), fix.timestamp(), fix.isHole()));
        if (!change.digest(state.digest()).equals(install.digest())) {
            if (!staged.isEmpty()) {
                append(new ReplicaRecord.Unstage(chunk), out);
            }
            out.reply(token, new Refused(Reason.DIGEST_MISMATCH), 0);
            return;
        }
        int allocatedDelta = change.allocatedDelta(); // before the table shows the record
        long position =
                out.append(
                        new ReplicaRecord.Install(
                                chunk,
                                ReplicaState.sealedIn(install.epoch(), install.digest()),
                                install.fixes()));
        out.reply(token, new RegisterReply.Applied(allocatedDelta), position);
    }

    private void write(R token, Write write, ReplicaState state, ReplicaEffects<R> out) {
        ChunkId chunk = write.chunk();
        SectorRun run = write.run();
        if (state.sealed() != write.epoch()) {
            raise(chunk, write.epoch(), state, out);
            unsealed(token, chunk, state, out);
            return;
        }
        Invariant.check(
                write.timestamp().isAfter(Timestamp.ZERO), "a written value has a timestamp");
        var wins = new ArrayList<ValueRun>();
        Digest digest = state.digest();
        int allocatedDelta = 0;
        for (StampRun there : StampMap.cover(run, table.stamps(chunk, run))) {
            int order = write.timestamp().compareTo(there.timestamp());
            boolean replaces = write.repair() && order == 0 && !there.hole();
            boolean damaged = order <= 0 && (replaces || table.damaged(chunk, there.run()));
            if (order < 0 && damaged) {
                out.reply(token, new Refused(Reason.DAMAGED), 0);
                return;
            }
            if (order > 0 || damaged) {
                wins.add(part(write, there.run()));
                digest =
                        digest.xor(SectorHash.of(there.run(), there.timestamp()))
                                .xor(SectorHash.of(there.run(), write.timestamp()));
                allocatedDelta += allocation(there, write.payload());
            }
        }
        if (!wins.isEmpty()) {
            var next = ReplicaState.sealedIn(write.epoch(), digest);
            append(new ReplicaRecord.Put(chunk, next, wins), out);
        }
        out.reply(token, new RegisterReply.Stored(allocatedDelta, digest), runPosition(chunk, run));
    }

    private static ValueRun part(Write write, SectorRun part) {
        return new ValueRun(write.run(), write.timestamp(), write.payload()).within(part);
    }

    private static int allocation(StampRun there, @Nullable Payload payload) {
        int after = payload == null ? 0 : 1;
        int before = there.hole() ? 0 : 1;
        return (after - before) * there.run().count();
    }

    private void unsealed(R token, ChunkId chunk, ReplicaState state, ReplicaEffects<R> out) {
        out.reply(token, new RegisterReply.Unsealed(state.sealed()), table.sealPosition(chunk));
    }

    /**
     * Raises the promise to at least this epoch. The table's log positions reflect that from now
     * on.
     */
    private void raise(ChunkId chunk, long epoch, ReplicaState state, ReplicaEffects<R> out) {
        if (epoch > state.promised()) {
            append(new ReplicaRecord.State(chunk, state.promising(epoch)), out);
        }
    }

    /** Appends a record. Callers get its position from the {@link ReplicaTable}. */
    private static <R> void append(ReplicaRecord record, ReplicaEffects<R> out) {
        long position = out.append(record);
        Invariant.check(position > 0, "positions of the log begin above 0");
    }

    private long runPosition(ChunkId chunk, SectorRun run) {
        return Math.max(table.sealPosition(chunk), table.position(chunk, run));
    }

    /**
     * Deletes a chunk, or leaves a tombstone for a chunk that has moved away (R11).
     *
     * @param fencedEpoch for a tombstone, the epoch of the commit that moved the chunk away; for a
     *     deletion, the epoch of the fence, or 0 if nobody could access the chunk any more
     */
    public DropOutcome onDrop(
            ChunkId chunk, long fencedEpoch, boolean tombstone, ReplicaEffects<R> out) {
        var known = table.state(chunk);
        if (tombstone) {
            return entomb(chunk, fencedEpoch, known == null ? ReplicaState.UNKNOWN : known, out);
        }
        long position = Math.max(table.floorPosition(), table.position(chunk));
        if (fencedEpoch > table.floor()) {
            position = out.append(new ReplicaRecord.Floor(fencedEpoch));
        }
        if (known != null) {
            // After the floor: a crash between the two must not leave an unknown chunk without it.
            position = out.append(new ReplicaRecord.Drop(chunk));
        }
        return new DropOutcome.Dropped(position);
    }

    private DropOutcome entomb(
            ChunkId chunk, long epoch, ReplicaState state, ReplicaEffects<R> out) {
        // A copy that was given up (R9) has a promise above the floor, and never had a vote.
        boolean isCopy =
                state.status() == Status.LIVE
                        && state.sealed() == 0
                        && !state.digest().equals(Digest.EMPTY);
        if (epoch < state.promised() && !isCopy) {
            return new DropOutcome.StaleOrder(state.promised());
        }
        if (state.status() == Status.TOMBSTONE && state.promised() == epoch) {
            return new DropOutcome.Dropped(table.position(chunk));
        }
        long promised = Math.max(epoch, state.promised());
        var tombstone = new ReplicaState(Status.TOMBSTONE, promised, 0, Digest.EMPTY);
        return new DropOutcome.Dropped(out.append(new ReplicaRecord.Tombstone(chunk, tombstone)));
    }

    /** Checks the invariants of these chunks. They hold between any two inputs. */
    public void invariants(List<ChunkId> chunks, SectorRun whole) {
        for (ChunkId chunk : chunks) {
            var state = table.state(chunk);
            if (state != null) {
                Invariant.check(state.sealed() <= state.promised(), "s <= p of %s", chunk);
                Invariant.check(
                        StampMap.of(table.stamps(chunk, whole)).digest().equals(state.digest()),
                        "digest of %s is that of its sectors",
                        chunk);
            }
        }
    }

    /** Computes the digest and the allocation that some fixes would give. */
    private static final class FixPreview {
        /** Marks a removal in {@link #laid}. No real value has this timestamp. */
        private static final Timestamp REMOVED = new Timestamp(0, 0, 1);

        private final ReplicaTable table;
        private final ChunkId chunk;
        private final boolean overPlace;
        private final StampMap laid = new StampMap();

        FixPreview(ReplicaTable table, ChunkId chunk, boolean overPlace) {
            this.table = table;
            this.chunk = chunk;
            this.overPlace = overPlace;
        }

        void replace(SectorRun run, Timestamp timestamp, boolean hole) {
            laid.put(run, timestamp.equals(Timestamp.ZERO) ? REMOVED : timestamp, hole);
        }

        Digest digest(Digest before) {
            var digest = before;
            for (StampRun fix : laid.runs()) {
                for (StampRun there : inPlace(fix.run())) {
                    digest = digest.xor(SectorHash.of(there.run(), there.timestamp()));
                }
                if (!fix.timestamp().equals(REMOVED)) {
                    digest = digest.xor(SectorHash.of(fix.run(), fix.timestamp()));
                }
            }
            return digest;
        }

        int allocatedDelta() {
            int delta = 0;
            for (StampRun fix : laid.runs()) {
                for (StampRun there : inPlace(fix.run())) {
                    delta -= there.hole() ? 0 : there.run().count();
                }
                delta += fix.hole() ? 0 : fix.run().count();
            }
            return delta;
        }

        private List<StampRun> inPlace(SectorRun run) {
            return overPlace ? table.stamps(chunk, run) : List.of();
        }
    }
}
