package org.keelfs.client.api;

/**
 * An open handle.
 *
 * @param keepCache the kernel's cached pages are still valid (FOPEN_KEEP_CACHE); for a directory:
 *     its listing may be cached (FOPEN_CACHE_DIR | FOPEN_KEEP_CACHE)
 * @param directIo the kernel must not cache this handle's data (FOPEN_DIRECT_IO)
 * @param parallelDirectWrites FOPEN_PARALLEL_DIRECT_WRITES
 */
public record Opened(
        long handle, boolean keepCache, boolean directIo, boolean parallelDirectWrites) {
    /** Returns a copy of this reply that makes the kernel drop its cached pages. */
    public Opened withoutCache() {
        return new Opened(handle, false, directIo, parallelDirectWrites);
    }
}
