package org.keelfs.register;

/**
 * The chunks for which a store has no vote (R12), by the epoch in which their replica set was
 * committed.
 *
 * @param before the store lost data in this epoch, and is non-voting for all earlier sets; 0: never
 * @param gapFrom from this epoch on another copy of the store served in its place
 * @param gapUntil the store came back in this epoch; 0: it was never replaced
 */
public record NonVoting(long before, long gapFrom, long gapUntil) {
    /** Of a store that has all that its node acknowledged. */
    public static final NonVoting NONE = new NonVoting(0, 0, 0);

    /** Of a store that may lack anything before this epoch. */
    public static NonVoting since(long epoch) {
        return new NonVoting(epoch, 0, 0);
    }

    /** Whether the store is non-voting for a set that was committed in this epoch. */
    public boolean covers(long membersSince) {
        return membersSince < before || (membersSince >= gapFrom && membersSince < gapUntil);
    }

    /** Non-voting wherever one of the two is, and between their gaps. */
    public NonVoting and(NonVoting other) {
        long from =
                Math.min(
                        gapUntil == 0 ? other.gapFrom : gapFrom,
                        other.gapUntil == 0 ? gapFrom : other.gapFrom);
        return new NonVoting(
                Math.max(before, other.before), from, Math.max(gapUntil, other.gapUntil));
    }
}
