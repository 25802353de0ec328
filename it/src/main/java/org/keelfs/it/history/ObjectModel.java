package org.keelfs.it.history;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The sequential specification of an object: its behaviour when calls come one at a time. States
 * are values. Two states are equal when no call can tell them apart.
 */
public interface ObjectModel<S> {
    S initial();

    /**
     * Returns the state after a call.
     *
     * @param call if its outcome is unknown, it takes effect here, whatever it would have returned
     * @return null if the call's result is impossible in this state
     */
    @Nullable S after(S state, RecordedCall call);

    /** Returns all possible states after a call, or an empty list if no state allows its result. */
    default List<S> outcomes(S state, RecordedCall call) {
        S after = after(state, call);
        return after == null ? List.of() : List.of(after);
    }

    /** Reverses the change from {@code before} to {@code after}, but keeps later changes. */
    default S undo(S now, S before, S after) {
        return before;
    }

    /** Makes a change again that {@link #undo} has reversed. */
    default S redo(S now, S from, S to) {
        return undo(now, to, from);
    }

    /**
     * Whether any change rules out the late changes of other mounts. If false, a late change only
     * requires that the values it replaces are unchanged.
     */
    default boolean conflictsAsWhole() {
        return true;
    }

    /**
     * Parts of the object that a call concerns, one bit each. A mount that uses a part sees all its
     * changes, and from then on these changes cannot be lost.
     */
    default int parts(RecordedCall call) {
        return 1;
    }
}
