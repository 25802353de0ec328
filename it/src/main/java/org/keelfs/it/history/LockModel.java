package org.keelfs.it.history;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Locks on sections of a file. Each section has a register that programs use only under its lock.
 * So a lock must not exist twice, and no write may come from an owner that has lost its lock. The
 * calls come from a {@link LockHistory}.
 *
 * <p>The first argument is the owner, an open file description. The second argument has the
 * sections, one bit each, or the number of one section.
 */
public record LockModel(int mounts) implements ObjectModel<LockState> {
    /** Sections of a file (locks.h). */
    private static final int SECTIONS = 3;

    /** EAGAIN: the lock of another owner forbids the call. */
    static final int EAGAIN = 11;

    @Override
    public LockState initial() {
        return LockState.initial(SECTIONS, mounts);
    }

    @Override
    public List<LockState> outcomes(LockState state, RecordedCall call) {
        return switch (call.what()) {
            case LockHistory.MAYBE, LockHistory.GHOST, LockHistory.DROP -> unseen(state, call);
            case LockHistory.KILLED, LockHistory.PAUSED -> afterLoss(state, call);
            default -> ObjectModel.super.outcomes(state, call);
        };
    }

    /** The states with and without an unseen effect. A lost mount or closed handle has none. */
    private List<LockState> unseen(LockState state, RecordedCall call) {
        RecordedCall cause = call.cause();
        LockState.Held own = state.of(cause.number(0), call.mount());
        boolean late =
                state.losses().get(call.mount() - 1) > call.life()
                        || state.closed().contains(own.owner());
        LockState after =
                late
                        ? null
                        : switch (call.what()) {
                            case LockHistory.GHOST -> ghost(state, own, cause);
                            case LockHistory.DROP -> dropped(state, own, cause);
                            default -> after(state, cause);
                        };
        return after == null || after.equals(state) ? List.of(state) : List.of(state, after);
    }

    /**
     * Returns the possible states after a loss. The losses of a mount apply in order, and each
     * releases the locks that no program knows of.
     */
    private static List<LockState> afterLoss(LockState state, RecordedCall call) {
        int mount = call.mount();
        if (state.losses().get(mount - 1) != call.life()) {
            return List.of();
        }
        LockState counted = state.afterLoss(mount);
        LockState gone = counted.without(held -> held.mount() == mount);
        boolean ghosts = state.held().stream().anyMatch(h -> h.mount() == mount && h.ghost());
        boolean must = call.what().equals(LockHistory.KILLED) || ghosts;
        return must || gone.equals(counted) ? List.of(gone) : List.of(counted, gone);
    }

    @Override
    public @Nullable LockState after(LockState state, RecordedCall call) {
        LockState.Held own = state.of(call.number(0), call.mount());
        return switch (call.what()) {
            case "lock", "convert" -> locked(state, own, call);
            case "unlock" -> state.with(without(own, (int) call.number(1)));
            case "close" -> state.afterClose(own.owner());
            case "test" -> tested(state, own, call) ? state : null;
            case "write" -> {
                boolean may = (own.exclusive() & section(call)) != 0;
                yield may ? state.with((int) call.number(1), call.number(2)) : null;
            }
            case "read" -> {
                boolean may = ((own.exclusive() | own.shared()) & section(call)) != 0;
                String value = state.values().get((int) call.number(1)).toString();
                yield may && call.answer().equals(value) ? state : null;
            }
            default -> throw new IllegalArgumentException(call.toString());
        };
    }

    private static int section(RecordedCall call) {
        return 1 << call.number(1);
    }

    private static boolean isExclusive(RecordedCall call) {
        return call.arguments().get(2).equals("ex");
    }

    private static LockState.Held without(LockState.Held own, int sections) {
        return new LockState.Held(
                own.owner(),
                own.mount(),
                own.exclusive() & ~sections,
                own.shared() & ~sections,
                own.ghost());
    }

    private static LockState.Held with(
            LockState.Held own, int sections, boolean exclusive, boolean ghost) {
        LockState.Held rest = without(own, sections);
        return new LockState.Held(
                own.owner(),
                own.mount(),
                rest.exclusive() | (exclusive ? sections : 0),
                rest.shared() | (exclusive ? 0 : sections),
                ghost);
    }

    private static boolean holds(LockState.Held own, RecordedCall call) {
        int sections = (int) call.number(1);
        int there = isExclusive(call) ? own.exclusive() : own.shared();
        return (there & sections) == sections;
    }

    private static @Nullable LockState locked(
            LockState state, LockState.Held own, RecordedCall call) {
        int sections = (int) call.number(1);
        boolean free = state.conflicts(own.owner(), sections, isExclusive(call)).isEmpty();
        if (call.errno() == EAGAIN) {
            boolean waits = call.arguments().get(3).equals("wait");
            if (free || waits) {
                return null;
            }
            // A conversion by flock(2) releases the old lock first.
            return call.what().equals("convert") ? state.with(without(own, sections)) : state;
        }
        return free ? state.with(with(own, sections, isExclusive(call), false)) : null;
    }

    /**
     * Adds a lock that its program does not know of. Returns null if it conflicts or is already
     * held.
     */
    private static @Nullable LockState ghost(
            LockState state, LockState.Held own, RecordedCall call) {
        int sections = (int) call.number(1);
        boolean free = state.conflicts(own.owner(), sections, isExclusive(call)).isEmpty();
        return free && !holds(own, call)
                ? state.with(with(own, sections, isExclusive(call), true))
                : null;
    }

    /** The state after a conversion has released the old lock, and before it gets the new one. */
    private static @Nullable LockState dropped(
            LockState state, LockState.Held own, RecordedCall call) {
        return holds(own, call) ? null : state.with(without(own, (int) call.number(1)));
    }

    private static boolean tested(LockState state, LockState.Held own, RecordedCall call) {
        int sections = (int) call.number(1);
        List<LockState.Held> others = state.conflicts(own.owner(), sections, isExclusive(call));
        return switch (call.answer()) {
            case "un" -> others.isEmpty();
            case "sh" -> others.stream().anyMatch(held -> (held.shared() & sections) != 0);
            default -> others.stream().anyMatch(held -> (held.exclusive() & sections) != 0);
        };
    }
}
