package org.keelfs.client.meta;

import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * The commands of one SUBMIT. Each attempt asks again, because a suspension may have cancelled
 * some.
 */
public interface BatchSource {
    /** Number of commands, the same for all attempts. */
    int count();

    /** Adds the commands, and the marks for them. */
    void addTo(SubmitRequest.Builder request);

    /** Whether the mount has decided these commands itself. They go first after a suspension. */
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

    /** That repetition has its reply or a final refusal, or the session is over. */
    default void onSettled() {}
}
