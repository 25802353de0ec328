package org.keelfs.metadata.mirror;

import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.users.MirrorRows;
import org.keelfs.report.MirrorReport;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorState;
import org.keelfs.wire.proto.MirrorProto.MirrorWish;

/**
 * One step in the state of a mirror (docs/design/mirrors.md). The result is the new state.
 *
 * @param caller the name in the caller's certificate, which may take this step
 */
public record MirrorTransaction(int volume, MirrorRequest request, String caller, long nowMs)
        implements Transaction<MirrorState> {
    /** As many as the status can list. */
    private static final int MIRRORS_MAX = 24;

    private static final String REHEARSING =
            "a rehearsal is running: `keelfs mirror demote` ends it, and discards its changes";

    /** A report that says nothing new is stored only so often. */
    private static final long HEARD_MS = 5_000;

    @Override
    public MirrorState apply(Tables tables) {
        MirrorState now = MirrorRows.of(tables, volume);
        MirrorState next = next(tables);
        var policies = new MirrorPolicies(tables, volume);
        if (request.hasCommit()) {
            policies.store(request.getCommit().getPolicy());
        } else if (MirrorRows.isBeingWritten(now) && next.getRole() == MirrorRole.MIRROR_SOURCE) {
            policies.beginQuotas(request.getVolume());
            policies.beginSchedule();
        } else if (MirrorRows.isOriginal(now) && next.getRole() == MirrorRole.MIRROR_COPY) {
            policies.endQuotas();
        }
        if (!next.equals(now)) {
            tables.snapshots().putMirror(volume, next.toByteArray());
        }
        return next;
    }

    /** Returns the state after this step, or throws. Changes nothing. */
    public MirrorState next(Tables tables) {
        MirrorState now = MirrorRows.of(tables, volume);
        FsException.require(
                now.getRole() != MirrorRole.MIRROR_NONE
                        || request.hasStart()
                        || request.hasRead()
                        || request.hasRemove(),
                Errno.ENOENT,
                "the volume '" + request.getVolume() + "' has no mirror");
        MirrorState.Builder next = now.toBuilder();
        switch (request.getActionCase()) {
            case READ, READ_POLICY -> {}
            case START -> start(tables, next);
            case REMOVE -> remove(next);
            case WISH -> wish(next);
            case FORCE -> force(next);
            case RESTORED -> restored(next);
            case DEMOTE -> demote(next);
            case REPORT -> report(next);
            case BEGIN ->
                    inTurn(next, request.getBegin().getTurn(), is(next, MirrorRole.MIRROR_COPY));
            case COMMIT -> commit(tables, next);
            case SETTLE -> settle(tables, next);
            case FREEZE -> freeze(next);
            case THAW -> thaw(next);
            case PROMOTE -> promote(next);
            case FOLLOW -> follow(tables, next);
            case ANSWER -> answer(next);
            case ACTION_NOT_SET -> throw new FsException(Errno.EINVAL, "the request has no action");
        }
        if (now.getWish() == MirrorWish.WISH_PROMOTE && next.getWish() != MirrorWish.WISH_PROMOTE) {
            // No late call of a switch that was given up may complete a later one.
            next.setTurn(now.getTurn() + 1);
        }
        return next.build();
    }

    private static MirrorState.Builder inTurn(MirrorState.Builder state, long turn, boolean fits) {
        FsException.require(
                fits && state.getTurn() == turn, Errno.ESTALE, "the mirror has changed meanwhile");
        return state;
    }

    private static boolean is(MirrorState.Builder state, MirrorRole role) {
        return state.getRole() == role;
    }

    private static void require(boolean condition, String message) {
        FsException.require(condition, Errno.EPERM, message);
    }

    /** Shuts out whoever writes the copy now, and ends what was asked of that process. */
    private static MirrorState.Builder nextTurn(MirrorState.Builder state, MirrorRole role) {
        if (state.getWish() != MirrorWish.WISH_NONE) {
            state.clearWish().setVerdict("the volume has changed its role meanwhile");
        }
        return state.setRole(role).setTurn(state.getTurn() + 1);
    }

    private static MirrorState.Builder nextGeneration(MirrorState.Builder state) {
        int step = MirrorRows.hasOwnGeneration(state.build()) ? 2 : 1;
        return state.setGeneration(state.getGeneration() + step);
    }

    private void start(Tables tables, MirrorState.Builder state) {
        MirrorRequest.Start start = request.getStart();
        if (!is(state, MirrorRole.MIRROR_NONE)) {
            require(
                    start.hasSettings() != state.getInvited(),
                    "the volume has a mirror already, which began with `keelfs mirror %s` at this site"
                            .formatted(state.getInvited() ? "invite" : "add"));
            if (start.hasSettings()) {
                require(
                        state.getAccount().equals(start.getAccount()),
                        "the volume has another mirror already; see keelfs mirror status");
                List<String> excluded = state.getSettings().getExcludedList();
                require(
                        start.getSettings().getExcludedCount() == 0
                                || start.getSettings().getExcludedList().equals(excluded),
                        "the excluded directories "
                                + excluded
                                + " cannot be changed: omit --exclude, and use a new token");
                state.setSettings(
                        start.getSettings().toBuilder().clearExcluded().addAllExcluded(excluded));
            }
            return;
        }
        VolumeRow row = tables.volume(volume);
        require(MetadataFormat.isNewest(tables), "upgrade all metadata servers first");
        require(row != null && !row.isPrivate(), "a private volume cannot be mirrored");
        require(
                start.getAccount().startsWith(MirrorRows.ACCOUNT_PREFIX),
                "this is not the account of a mirror");
        require(
                MirrorRows.all(tables, nowMs).size() < MIRRORS_MAX,
                "a cluster has up to " + MIRRORS_MAX + " mirrors");
        state.setAccount(start.getAccount()).setTurn(1).setCurrentMs(nowMs).setHeardMs(nowMs);
        if (start.hasSettings()) {
            state.setRole(MirrorRole.MIRROR_SOURCE)
                    .setPair(start.getPair())
                    .setSettings(start.getSettings());
        } else {
            FsException.require(
                    row != null && tables.entriesAfter(row.root(), 0, 1).isEmpty(),
                    Errno.EEXIST,
                    "the volume '%s' has files, which a copy would replace: name a new volume"
                            .formatted(request.getVolume()));
            state.setRole(MirrorRole.MIRROR_COPY).setInvited(true);
        }
    }

    private void remove(MirrorState.Builder state) {
        require(!is(state, MirrorRole.MIRROR_REHEARSAL), REHEARSING);
        if (MirrorRows.isBeingWritten(state.build()) && !state.getBase().isEmpty()) {
            inTurn(state, request.getRemove().getTurn(), is(state, MirrorRole.MIRROR_RESTORING));
        }
        state.clear();
    }

    private void wish(MirrorState.Builder state) {
        MirrorWish wish = request.getWish();
        if (wish != MirrorWish.WISH_NONE) {
            require(!is(state, MirrorRole.MIRROR_REHEARSAL), REHEARSING);
            require(!state.getBase().isEmpty(), "the first copy is not complete yet");
            require(
                    is(state, MirrorRole.MIRROR_COPY)
                            || (wish == MirrorWish.WISH_VERIFY
                                    && is(state, MirrorRole.MIRROR_SOURCE)),
                    "a switch is unfinished, and `keelfs mirror status` names its next step");
            FsException.require(
                    state.getWish() != MirrorWish.WISH_PROMOTE || state.getWish() == wish,
                    Errno.EBUSY,
                    "a promotion is running");
        }
        if (wish != state.getWish()) {
            state.setWish(wish).setVerdict("it was cancelled").clearGranted();
        }
    }

    private void force(MirrorState.Builder state) {
        boolean rehearses = request.getForce().getRehearses();
        boolean isForced = is(state, MirrorRole.MIRROR_RESTORING) && !state.getRehearses();
        require(!is(state, MirrorRole.MIRROR_REHEARSAL), REHEARSING);
        if (MirrorRows.isOriginal(state.build())) {
            require(!rehearses, "only the copy can rehearse");
            if (is(state, MirrorRole.MIRROR_FROZEN)) {
                nextGeneration(nextTurn(state, MirrorRole.MIRROR_SOURCE));
            }
            return;
        }
        require(!state.getBase().isEmpty(), "the first copy is not complete yet");
        require(!rehearses || !isForced, "a forced promotion is unfinished: run it again");
        nextTurn(state, MirrorRole.MIRROR_RESTORING).setRehearses(rehearses).clearRunner();
        if (!rehearses && !isForced) {
            nextGeneration(state);
        }
    }

    private void restored(MirrorState.Builder state) {
        long turn = request.getRestored().getTurn();
        MirrorRole role =
                state.getRehearses() ? MirrorRole.MIRROR_REHEARSAL : MirrorRole.MIRROR_SOURCE;
        if (!is(state, role)) {
            nextTurn(inTurn(state, turn, is(state, MirrorRole.MIRROR_RESTORING)), role);
        }
    }

    private static void demote(MirrorState.Builder state) {
        boolean rehearses =
                is(state, MirrorRole.MIRROR_REHEARSAL)
                        || (is(state, MirrorRole.MIRROR_RESTORING) && state.getRehearses());
        boolean isSuperseded =
                is(state, MirrorRole.MIRROR_FROZEN) && !MirrorRows.hasOwnGeneration(state.build());
        if (!is(state, MirrorRole.MIRROR_COPY)) {
            require(
                    rehearses || isSuperseded,
                    "this is the source, until it learns that the other site was promoted");
            nextTurn(state, MirrorRole.MIRROR_COPY);
        }
    }

    private void report(MirrorState.Builder state) {
        MirrorRequest.Report report = request.getReport();
        require(
                state.getPair() == 0 || state.getPair() == report.getPair(),
                "the copy belongs to another source, " + state.getPeer());
        boolean wasSilent = nowMs - state.getHeardMs() > MirrorRows.SILENT_MS;
        boolean isFree =
                state.getRunner() == 0 || wasSilent || state.getRunnerName().equals(caller);
        if (is(state, MirrorRole.MIRROR_RESTORING)
                || (state.getRunner() != report.getRunner() && !isFree)) {
            return;
        }
        if (wasSilent && state.getWish() != MirrorWish.WISH_NONE) {
            // A switch must not surprise an administrator who has given it up long ago.
            state.clearWish().setVerdict("the mirror process was away");
        }
        if (state.getRunner() != report.getRunner()) {
            state.setRunner(report.getRunner())
                    .setRunnerName(caller)
                    .setTurn(state.getTurn() + 1)
                    .setHeardMs(nowMs);
        } else if (Math.abs(nowMs - state.getHeardMs()) > HEARD_MS) {
            state.setHeardMs(nowMs);
        }
        if (state.getPair() == 0) {
            state.setCurrentMs(nowMs);
        }
        state.setPair(report.getPair()).setPeer(report.getPeer()).setActivity(report.getActivity());
        if (state.getInvited()) {
            state.setSettings(report.getSettings());
        }
    }

    private void commit(Tables tables, MirrorState.Builder state) {
        MirrorRequest.Base base = request.getCommit();
        inTurn(state, base.getTurn(), is(state, MirrorRole.MIRROR_COPY));
        setBase(tables, state, base)
                .setLacks(new MirrorPolicies(tables, volume).lacks(base.getPolicy()));
    }

    private void settle(Tables tables, MirrorState.Builder state) {
        MirrorRequest.Base base = request.getSettle();
        setBase(tables, inTurn(state, base.getTurn(), MirrorRows.isOriginal(state.build())), base)
                .setLacks(base.getLacks());
    }

    private MirrorState.Builder setBase(
            Tables tables, MirrorState.Builder state, MirrorRequest.Base base) {
        String name = base.getName();
        FsException.require(
                name.startsWith(MirrorReport.SNAPSHOT_PREFIX)
                        && MirrorRows.snapshot(tables, volume, name) != null,
                Errno.ENOENT,
                "there is no snapshot '" + name + "'");
        if (!name.equals(state.getBase())) {
            state.setPrevious(state.getBase()).setBase(name);
        }
        return state.setCurrentMs(base.getCurrentMs());
    }

    private void freeze(MirrorState.Builder state) {
        MirrorRequest.InTurn step = request.getFreeze();
        inTurn(state, step.getTurn(), MirrorRows.isOriginal(state.build()))
                .setRole(MirrorRole.MIRROR_FROZEN)
                .setFrozenFor(Math.max(state.getFrozenFor(), step.getCopyTurn()));
    }

    /** Only a later turn of the copy proves that its promotion can no longer happen. */
    private void thaw(MirrorState.Builder state) {
        MirrorRequest.InTurn step = request.getThaw();
        boolean isGivenUp =
                MirrorRows.isOriginal(state.build())
                        && MirrorRows.hasOwnGeneration(state.build())
                        && step.getCopyTurn() > state.getFrozenFor();
        inTurn(state, step.getTurn(), isGivenUp).setRole(MirrorRole.MIRROR_SOURCE);
    }

    private void promote(MirrorState.Builder state) {
        boolean isWanted =
                is(state, MirrorRole.MIRROR_COPY) && state.getWish() == MirrorWish.WISH_PROMOTE;
        inTurn(state, request.getPromote().getTurn(), isWanted)
                .clearWish()
                .setGranted(MirrorWish.WISH_PROMOTE);
        nextGeneration(nextTurn(state, MirrorRole.MIRROR_SOURCE));
    }

    private void follow(Tables tables, MirrorState.Builder state) {
        MirrorRequest.Follow follow = request.getFollow();
        if (follow.getGeneration() <= state.getGeneration()) {
            return;
        }
        if (MirrorRows.isOriginal(state.build())) {
            boolean isShared = MirrorRows.snapshot(tables, volume, follow.getBase()) != null;
            nextTurn(state, MirrorRole.MIRROR_FROZEN).setBase(isShared ? follow.getBase() : "");
        } else if (is(state, MirrorRole.MIRROR_RESTORING) && !state.getRehearses()) {
            nextTurn(state, MirrorRole.MIRROR_COPY);
        }
        state.setGeneration(follow.getGeneration());
    }

    private void answer(MirrorState.Builder state) {
        MirrorRequest.Verdict verdict = request.getAnswer();
        if (inTurn(state, verdict.getTurn(), true).getWish() == verdict.getWish()) {
            state.clearWish()
                    .setVerdict(verdict.getFailure())
                    .setGranted(
                            verdict.getFailure().isEmpty()
                                    ? verdict.getWish()
                                    : MirrorWish.WISH_NONE);
        }
    }
}
