package org.keelfs.schema;

import java.util.List;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.register.NonVoting;

/**
 * A storage node as it last registered.
 *
 * @param id never reused
 * @param storeIdentity 16 random bytes generated when its store was created; must not be modified
 * @param name the name in its certificate; a node that lost its disk has several stores under one
 *     name
 * @param host where it listens
 * @param port where it listens
 * @param rack failure domain for placement
 * @param gone whether it was removed, so that its store is no longer used
 * @param lastStart random id of the process start that registered last
 * @param registration number allocated for its last registration, greater each time
 * @param logEnd the greatest end of its durable log that it has reported since then
 * @param nonVoting the chunks for which the store has no vote (R12)
 * @param replaced stores that were replaced by a copy, the latest last
 * @param draining whether its chunks are being moved to other nodes, because an administrator asked
 *     for it or its disk is failing
 * @param hostname the node's failure domain within its rack; empty if it has a host of its own
 * @param replacement the node that gets its chunks, if possible; 0 for any
 * @param maintainedUntilMs end of its maintenance window, in milliseconds since 1970; until then
 *     its chunks are not moved while it is unreachable
 * @param comparison the state of the comparison of its replicas with the others
 * @param diskClass the kind of its disk
 */
public record NodeRow(
        NodeId id,
        byte[] storeIdentity,
        String name,
        String host,
        int port,
        String rack,
        boolean gone,
        long lastStart,
        long registration,
        long logEnd,
        NonVoting nonVoting,
        List<Replaced> replaced,
        boolean draining,
        String hostname,
        int replacement,
        long maintainedUntilMs,
        Comparison comparison,
        DiskClass diskClass) {
    /**
     * What the next leader has to know about the comparisons of a node's replicas.
     *
     * @param due whether the node may have missed writes
     * @param lastMs when the last complete comparison began, in milliseconds since 1970; 0 if there
     *     was none
     */
    public record Comparison(boolean due, long lastMs) {
        /** The initial state of a new store. */
        public static final Comparison NONE = new Comparison(false, 0);
    }

    /**
     * The recorded state of a store at the time when another copy of it registered. It is kept so
     * that the store retains its votes if it comes back.
     *
     * @param epoch the epoch in which the other copy registered
     */
    public record Replaced(long lastStart, long logEnd, NonVoting nonVoting, long epoch) {}

    /**
     * The failure domains of a node.
     *
     * @param hostname empty for a host of its own
     */
    public record Location(String rack, String hostname) {
        @Override
        public String toString() {
            return "rack '%s' and host '%s'".formatted(rack, hostname);
        }
    }

    /** Where placement assumes the node to be. */
    public Location location() {
        return new Location(rack, hostname);
    }

    /** Returns a copy of this row with another rack or host. */
    public NodeRow locatedAt(Location location) {
        return with(location, diskClass);
    }

    /** Returns a copy of this row with another disk class. */
    public NodeRow withClass(DiskClass next) {
        return with(location(), next);
    }

    private NodeRow with(Location location, DiskClass newClass) {
        return new NodeRow(
                id,
                storeIdentity,
                name,
                host,
                port,
                location.rack,
                gone,
                lastStart,
                registration,
                logEnd,
                nonVoting,
                replaced,
                draining,
                location.hostname,
                replacement,
                maintainedUntilMs,
                comparison,
                newClass);
    }

    /** Returns a copy that records the longer log that the node has reported. */
    public NodeRow withLogEnd(long end) {
        return with(gone, end, draining, replacement, maintainedUntilMs, comparison);
    }

    /** Returns a copy that marks the node as removed by an administrator. */
    public NodeRow removed() {
        return with(true, logEnd, false, 0, 0, comparison);
    }

    /** Returns a copy in normal service, neither draining nor in maintenance. */
    public NodeRow serving() {
        return with(gone, logEnd, false, 0, 0, comparison);
    }

    public NodeRow drainedTo(int node) {
        return with(gone, logEnd, true, node, 0, comparison);
    }

    public NodeRow maintainedUntil(long timeMs) {
        return with(gone, logEnd, false, 0, timeMs, comparison);
    }

    public NodeRow withComparison(Comparison next) {
        return with(gone, logEnd, draining, replacement, maintainedUntilMs, next);
    }

    private NodeRow with(
            boolean newGone,
            long newLogEnd,
            boolean newDraining,
            int newReplacement,
            long newMaintainedUntilMs,
            Comparison newComparison) {
        return new NodeRow(
                id,
                storeIdentity,
                name,
                host,
                port,
                rack,
                newGone,
                lastStart,
                registration,
                newLogEnd,
                nonVoting,
                replaced,
                newDraining,
                hostname,
                newReplacement,
                newMaintainedUntilMs,
                newComparison,
                diskClass);
    }
}
