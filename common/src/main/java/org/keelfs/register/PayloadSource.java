package org.keelfs.register;

import org.jspecify.annotations.Nullable;
import org.keelfs.model.Payload;
import org.keelfs.model.Timestamp;

/**
 * Produces the stored sectors of a value once its timestamp is known, because the encryption needs
 * the timestamp. Called at most once in a round, under the chunk's lock.
 */
@FunctionalInterface
public interface PayloadSource {
    /** The stored sectors under this timestamp; null for a hole. */
    @Nullable Payload under(Timestamp timestamp);
}
