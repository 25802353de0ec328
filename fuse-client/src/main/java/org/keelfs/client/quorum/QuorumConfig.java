package org.keelfs.client.quorum;

/**
 * Timeouts and limits of quorum operations.
 *
 * @param chunkSectors the number of sectors in a chunk of the volume
 * @param attemptMs time without a reply after which a replica is asked again
 * @param hedgeMs time without a reply to a read after which another replica is asked too
 * @param operationTimeoutMs time after which an operation without a majority fails
 * @param epochSectorsMax number of sectors that may be encrypted in one epoch of a chunk, and thus
 *     with one key, before the chunk gets a fresh epoch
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

    /** Creates a configuration with {@link #EPOCH_SECTORS_MAX} and without relays. */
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
     * Returns the reply time above which a node is tried last. The default is 100 ms, which is more
     * than a busy disk needs, and short enough that a failing disk delays only a few reads.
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
