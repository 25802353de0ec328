package org.keelfs.it.history;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Extends an {@link ObjectModel} with the data loss that a failed mount may cause. Like a host in a
 * power failure, a mount may lose a suffix of its unsynced changes. It never loses anything else,
 * nor anything that another mount may have seen. After a pause, the lost changes may take effect
 * once more: in order, after the mount resumes, before its next call returns, and never overwriting
 * the change of another mount.
 */
final class LossyModel<S> {
    private final ObjectModel<S> model;

    /** How often each mount loses something, from mount 1 on. */
    private final List<Integer> lossesInAll;

    LossyModel(ObjectModel<S> model, int mounts, List<RecordedCall> calls) {
        this.model = model;
        this.lossesInAll =
                java.util.stream.IntStream.rangeClosed(1, mounts)
                        .mapToObj(mount -> lossesOf(mount, calls))
                        .toList();
    }

    private static int lossesOf(int mount, List<RecordedCall> calls) {
        return (int) calls.stream().filter(c -> c.mount() == mount && c.isLoss()).count();
    }

    /**
     * A change that its mount may still lose.
     *
     * @param endedNs when the call returned
     */
    record Change<S>(int mount, int parts, S before, S after, long endedNs) {}

    /**
     * @param unsynced in the order in which they happened
     * @param losses how often each mount has lost what it had, from mount 1 on
     */
    record State<S>(
            S now, List<Change<S>> unsynced, List<Integer> losses, List<HiddenChanges<S>> hidden) {}

    /** What a paused mount may still send, oldest first. */
    record HiddenChanges<S>(int mount, long wakeNs, List<Change<S>> changes) {}

    State<S> initial() {
        return new State<>(
                model.initial(),
                List.of(),
                java.util.Collections.nCopies(lossesInAll.size(), 0),
                List.of());
    }

    private boolean mayStillLose(State<S> state, int mount) {
        return state.losses.get(mount - 1) < lossesInAll.get(mount - 1);
    }

    /** Returns all possible states after this call, or an empty set if its result is impossible. */
    Set<State<S>> after(Set<State<S>> states, RecordedCall call) {
        var next = new LinkedHashSet<State<S>>();
        for (State<S> state : withLateChanges(states, call)) {
            switch (call.what()) {
                case RecordedCall.LOSS -> lose(state, call, next);
                case RecordedCall.SYNC -> next.add(call.isOpen() ? state : synced(state, call));
                default -> step(state, call, next);
            }
        }
        return next;
    }

    private void step(State<S> state, RecordedCall call, Set<State<S>> next) {
        if (call.isOpen()) {
            next.add(state);
            if (state.losses.get(call.mount() - 1) > call.life()) {
                return; // The mount is lost, so the call cannot take effect any more.
            }
        }
        for (S after : model.outcomes(state.now, call)) {
            next.add(stepped(state, call, after));
        }
    }

    private State<S> stepped(State<S> state, RecordedCall call, S after) {
        int parts = model.parts(call);
        List<Change<S>> left = without(state.unsynced, call.mount(), parts);
        if (isSyncedAtOnce(call)) {
            left = left.stream().filter(c -> c.mount != call.mount()).toList();
        } else if (!after.equals(state.now) && mayStillLose(state, call.mount())) {
            left = new ArrayList<>(left);
            left.add(new Change<>(call.mount(), parts, state.now, after, call.endedNs()));
        }
        boolean conflicts = model.conflictsAsWhole() && !after.equals(state.now);
        return new State<>(
                after, List.copyOf(left), state.losses, conflicts ? List.of() : state.hidden);
    }

    private static boolean isSyncedAtOnce(RecordedCall call) {
        return !call.isOpen() && call.arguments().contains("dsync");
    }

    /** When another mount uses a part, all changes up to the last one of this part are durable. */
    private List<Change<S>> without(List<Change<S>> unsynced, int user, int parts) {
        var left = new ArrayList<Change<S>>();
        for (int i = 0; i < unsynced.size(); i++) {
            Change<S> change = unsynced.get(i);
            boolean seen = false;
            for (Change<S> later : unsynced.subList(i, unsynced.size())) {
                seen |=
                        later.mount == change.mount
                                && later.mount != user
                                && (later.parts & parts) != 0;
            }
            if (!seen) {
                left.add(change);
            }
        }
        return left;
    }

    private State<S> synced(State<S> state, RecordedCall call) {
        int last = -1;
        for (int i = 0; i < state.unsynced.size(); i++) {
            Change<S> change = state.unsynced.get(i);
            if (change.mount == call.mount() && change.endedNs < call.begunNs()) {
                last = i;
            }
        }
        var left = new ArrayList<Change<S>>();
        for (int i = 0; i < state.unsynced.size(); i++) {
            if (i > last || state.unsynced.get(i).mount != call.mount()) {
                left.add(state.unsynced.get(i));
            }
        }
        return new State<>(state.now, List.copyOf(left), state.losses, state.hidden);
    }

    private void lose(State<S> state, RecordedCall loss, Set<State<S>> next) {
        int mount = loss.mount();
        var losses = new ArrayList<>(state.losses);
        losses.set(mount - 1, losses.get(mount - 1) + 1);
        List<Integer> after = List.copyOf(losses);
        List<Change<S>> own = state.unsynced.stream().filter(c -> c.mount == mount).toList();
        boolean paused = !loss.arguments().isEmpty();
        List<Change<S>> others = state.unsynced.stream().filter(c -> c.mount != mount).toList();
        S now = state.now;
        // A mount that has kept its leases still has its unsynced changes.
        next.add(new State<>(now, paused ? state.unsynced : others, after, state.hidden));
        for (int i = own.size() - 1; i >= 0; i--) {
            now = model.undo(now, own.get(i).before, own.get(i).after);
            var hidden = new ArrayList<>(state.hidden);
            if (paused) {
                hidden.add(new HiddenChanges<>(mount, loss.number(0), own.subList(i, own.size())));
            }
            next.add(new State<>(now, others, after, hidden));
        }
    }

    /** The states that a call may meet, if paused mounts have returned. */
    private Set<State<S>> withLateChanges(Set<State<S>> states, RecordedCall call) {
        var all = new LinkedHashSet<State<S>>();
        for (var todo = new ArrayDeque<>(states); !todo.isEmpty(); ) {
            State<S> state = todo.remove();
            var left = new ArrayList<HiddenChanges<S>>();
            for (HiddenChanges<S> late : state.hidden) {
                Change<S> first = late.changes.getFirst();
                if (call.endedNs() > late.wakeNs
                        && model.undo(state.now, first.before, first.after).equals(state.now)) {
                    todo.add(withFirstOf(state, late));
                }
                if (late.mount != call.mount()
                        || call.begunNs() < late.wakeNs
                        || call.isOpen()
                        || call.isLoss()) {
                    left.add(late);
                }
            }
            all.add(
                    state.hidden.isEmpty()
                            ? state
                            : new State<>(state.now, state.unsynced, state.losses, left));
        }
        return all;
    }

    private State<S> withFirstOf(State<S> state, HiddenChanges<S> late) {
        Change<S> first = late.changes.getFirst();
        var hidden = new ArrayList<>(state.hidden);
        hidden.removeIf(each -> each.equals(late) || model.conflictsAsWhole());
        if (late.changes.size() > 1) {
            hidden.add(
                    new HiddenChanges<>(
                            late.mount, late.wakeNs, late.changes.subList(1, late.changes.size())));
        }
        var unsynced = new ArrayList<>(state.unsynced);
        unsynced.add(first);
        return new State<>(
                model.redo(state.now, first.before, first.after), unsynced, state.losses, hidden);
    }
}
