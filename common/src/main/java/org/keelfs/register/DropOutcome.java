package org.keelfs.register;

/** The result of an instruction to give up a chunk that has moved, or to delete it. */
public sealed interface DropOutcome {
    /** The drop takes effect once the log is durable up to this position. */
    record Dropped(long position) implements DropOutcome {}

    /** The drop was ignored, because the chunk came back to this node in a later epoch. */
    record StaleOrder(long promised) implements DropOutcome {}
}
