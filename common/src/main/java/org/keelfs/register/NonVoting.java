package org.keelfs.register;

/**
 * Describes the chunks for which a store may lack acknowledged data, and so must not take part in a
 * quorum (R12). The chunks are identified by the epoch in which their replica set was committed.
 *
 * @param before the epoch in which the store lost data, or 0 if it never did. It is non-voting for
 *     all earlier sets
 * @param gapFrom the epoch from which another copy of the store served in its place
 * @param gapUntil the epoch in which the store came back, or 0 if it was never replaced
 */
public record NonVoting(long before, long gapFrom, long gapUntil) {
    /** The value for a store that has everything that its node acknowledged. */
    public static final NonVoting NONE = new NonVoting(0, 0, 0);

    /** Returns the value for a store that may lack anything before this epoch. */
    public static NonVoting since(long epoch) {
        return new NonVoting(epoch, 0, 0);
    }

    /** Whether the store is non-voting for a set that was committed in this epoch. */
    public boolean covers(long membersSince) {
        return membersSince < before || (membersSince >= gapFrom && membersSince < gapUntil);
    }

    /** Returns the union, which is non-voting wherever either is, and also between their gaps. */
    public NonVoting and(NonVoting other) {
        long from =
                Math.min(
                        gapUntil == 0 ? other.gapFrom : gapFrom,
                        other.gapUntil == 0 ? gapFrom : other.gapFrom);
        return new NonVoting(
                Math.max(before, other.before), from, Math.max(gapUntil, other.gapUntil));
    }
}
