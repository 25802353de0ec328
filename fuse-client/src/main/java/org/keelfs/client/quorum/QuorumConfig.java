package org.keelfs.client.quorum;

/**
 * Times and limits of quorum operations.
 *
 * @param chunkSectors of the volume
 * @param attemptMs silence of a replica after which it is asked again
 * @param hedgeMs silence of a replica that reads after which another one is asked too
 * @param operationTimeoutMs after which an operation without a majority ends
 * @param epochSectorsMax sectors to encrypt in one epoch of a chunk, so with one key; then the
 *     chunk gets a fresh epoch
 */
public record QuorumConfig(
        int chunkSectors,
        long attemptMs,
        long hedgeMs,
        long operationTimeoutMs,
        long epochSectorsMax,
        RelayMode relay) {
    /** Limit for random nonces of 96 bits with one key. */
    public static final long EPOCH_SECTORS_MAX = 1L << 31;

    /** Uses this limit, and no relay. */
    public QuorumConfig(int chunkSectors, long attemptMs, long hedgeMs, long operationTimeoutMs) {
        this(
                chunkSectors,
                attemptMs,
                hedgeMs,
                operationTimeoutMs,
                EPOCH_SECTORS_MAX,
                RelayMode.OFF);
    }

    /**
     * A node that takes longer for an answer is asked last. The default is 100 ms: more than a busy
     * disk needs, and short enough that a failing one delays only few reads.
     */
    long lateMs() {
        return hedgeMs / 10;
    }

    /** The defaults. */
    public static QuorumConfig of(int chunkBytes, long operationTimeoutMs) {
        return new QuorumConfig(chunkBytes / 4096, 5_000, 1_000, operationTimeoutMs);
    }

    /** A copy with another use of relays. */
    public QuorumConfig withRelay(RelayMode mode) {
        return new QuorumConfig(
                chunkSectors, attemptMs, hedgeMs, operationTimeoutMs, epochSectorsMax, mode);
    }
}
