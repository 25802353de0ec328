package org.keelfs.schema;

import java.util.List;
import org.keelfs.model.NodeId;
import org.keelfs.register.NonVoting;

/**
 * A storage node as it last registered.
 *
 * @param id never used twice
 * @param storeIdentity 16 random bytes made with its store; not to be changed
 * @param name the name of its certificate; a node that lost its disk has several stores under one
 *     name
 * @param host where it listens
 * @param port where it listens
 * @param rack failure domain for placement
 * @param gone removed: its store takes no part any more
 * @param lastStart random id of the start that registered last
 * @param registration number drawn for its last registration, greater each time
 * @param logEnd the greatest end of its durable log that it reported since then
 * @param nonVoting the chunks for which the store has no vote (R12)
 * @param replaced stores that a copy has replaced, the latest last
 * @param draining an administrator wants it empty, or its disk fails: its chunks move to other
 *     nodes
 * @param hostname what fails together with the node inside of its rack; empty: a host of its own
 * @param replacement the node that gets these chunks, if possible; 0 for any
 * @param maintainedUntilMs while it is silent before this time, its chunks stay; milliseconds since
 *     1970
 * @param comparison the state of the comparison of its replicas with the others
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
        Comparison comparison) {
    /**
     * What the next leader has to know about the comparisons of a node's replicas.
     *
     * @param due whether the node may have missed writes
     * @param lastMs begin of the last complete comparison, milliseconds since 1970; 0: none
     */
    public record Comparison(boolean due, long lastMs) {
        /** Of a new store. */
        public static final Comparison NONE = new Comparison(false, 0);
    }

    /**
     * What the row said of a store when another copy of it registered. The store keeps its votes if
     * it comes back.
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

    /** The same node in another rack or on another host. */
    public NodeRow locatedAt(Location location) {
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
                comparison);
    }

    /** The node reported a longer log. */
    public NodeRow withLogEnd(long end) {
        return with(gone, end, draining, replacement, maintainedUntilMs, comparison);
    }

    /** An administrator removed the node. */
    public NodeRow removed() {
        return with(true, logEnd, false, 0, 0, comparison);
    }

    /** The node serves as usual: no draining, no maintenance. */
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
                newComparison);
    }
}
