package org.keelfs.client.meta;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * Supplies the commands of one SUBMIT request. They are fetched anew for each attempt, because a
 * suspension of the session may have cancelled some.
 */
public interface BatchSource {
    /** Number of commands, the same for all attempts. */
    int count();

    /** Returns the first sequence number, and records it for a successor. Called once. */
    default long number(CommandNumbers numbers) {
        return numbers.begin(count());
    }

    /**
     * Called before the sequence numbers are acknowledged, after which the server forgets its
     * replies.
     *
     * @param results null if the outcome stays unknown
     */
    default void onEnded(@Nullable List<CommandResult> results) {}

    /** Adds the commands, and the marks for them. */
    void addTo(SubmitRequest.Builder request);

    /**
     * Returns whether these are queued commands that the mount has already executed locally. They
     * are sent first after a suspension.
     */
    default boolean isQueued() {
        return false;
    }

    /**
     * The caller has stopped waiting, although the server may have applied the commands or may
     * still do so.
     *
     * @return whether to repeat the batch in the background until its outcome is known
     */
    default boolean onGivenUp() {
        return false;
    }

    /** Whether the batch is being repeated only to learn its outcome. */
    default boolean isGivenUp() {
        return false;
    }

    /**
     * Called when the background retry has received its reply or a final refusal, or the session
     * has terminated.
     */
    default void onSettled() {}
}
