package org.keelfs.register;

/** The result of a {@link FenceRound}. */
public sealed interface FenceOutcome permits FenceOutcome.Fenced, StaleEpoch, QuorumLost {
    /** A majority has promised the epoch, so no operation of an earlier epoch can succeed. */
    record Fenced(long epoch) implements FenceOutcome {}
}
