package org.keelfs.client.api;

import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * Tells the file system which request of the kernel a thread is serving. After a crash, the kernel
 * sends the request again with the same number, and it must not take effect twice.
 */
public interface RequestScope {
    /** For a mount that has no successor. */
    RequestScope NONE = (_, attempt) -> attempt.getAsBoolean();

    /**
     * Runs one attempt to serve a request that changes or opens something, and returns its result.
     *
     * @param request the kernel's number for the request, which is never 0
     * @param attempt returns true after it has written the reply, or false if it has had no effect
     */
    boolean serve(long request, BooleanSupplier attempt);

    /**
     * A system call that has used up the single retry that the kernel makes after ESTALE.
     *
     * @param sinceNs a {@link System#nanoTime}
     */
    record Retry(int thread, SystemCall call, long sinceNs) {}

    /** Makes a retry known to a successor, until it is {@link #forget forgotten}. */
    default void keep(Retry retry) {}

    /** The retry is over. */
    default void forget(Retry retry) {}

    /** The retries that the previous process has kept. This process must forget each of them. */
    default List<Retry> inheritedRetries() {
        return List.of();
    }
}
