package org.keelfs.it.history;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The behaviour of an object whose calls come one at a time. States are values. Two states are
 * equal when no call can tell them apart.
 */
public interface ObjectModel<S> {
    S initial();

    /**
     * The state after a call.
     *
     * @param call if it is open, it takes effect here, whatever it would have answered
     * @return null when the call's answer is impossible in this state
     */
    @Nullable S after(S state, RecordedCall call);

    /** All possible states after a call. Empty when no state allows this answer. */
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
     * Whether each change forbids the late changes of other mounts. False: these only need their
     * old values.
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
