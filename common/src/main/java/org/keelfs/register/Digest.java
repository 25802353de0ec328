package org.keelfs.register;

/**
 * Summarizes the versions of all sectors of a chunk, so that replicas can be compared cheaply:
 * equal digests mean equal versions everywhere. It is the XOR of a 128-bit hash of (sector,
 * timestamp) over all sectors, including holes, and is maintained incrementally.
 */
public record Digest(long high, long low) {
    /** The digest of a chunk without any written or trimmed sector. */
    public static final Digest EMPTY = new Digest(0, 0);

    public Digest xor(Digest other) {
        return new Digest(high ^ other.high, low ^ other.low);
    }
}
