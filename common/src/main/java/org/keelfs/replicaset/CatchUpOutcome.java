package org.keelfs.replicaset;

/** Result of a catch-up. */
public sealed interface CatchUpOutcome {
    /**
     * The replica is sealed in the epoch and has the values of its source.
     *
     * @param allocatedDelta change in its sectors that hold data
     */
    record CaughtUp(int allocatedDelta) implements CatchUpOutcome {}

    /**
     * The catch-up failed because there was no source, or a replica did not reply. Try again later.
     */
    record Failed(String why) implements CatchUpOutcome {}

    /** The epoch is over. */
    record Stale(long promised) implements CatchUpOutcome {}
}
