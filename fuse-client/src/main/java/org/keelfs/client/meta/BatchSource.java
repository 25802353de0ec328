package org.keelfs.client.meta;

import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * Supplies the commands of one SUBMIT request. They are fetched anew for each attempt, because a
 * suspension of the session may have cancelled some.
 */
public interface BatchSource {
    /** Number of commands, the same for all attempts. */
    int count();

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
