package org.keelfs.register;

/**
 * A replica has promised a later epoch, so the operation's epoch is over. The outcome of a write is
 * unknown. No round repeats the write with a new timestamp (R6).
 */
public record StaleEpoch(long promised)
        implements WriteOutcome, ReadOutcome, SealOutcome, FenceOutcome {}
