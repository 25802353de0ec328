package org.keelfs.metadata.nodes;

import org.jspecify.annotations.Nullable;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.schema.NodeRow;

/**
 * The state of connectivity between this server and a node, in both directions: the node's
 * connection to the server, and the server's probes of the node's port. Confined to the service's
 * executor.
 */
final class NodeContact {
    /** One probe may fail because the node has just restarted. */
    private static final int FAILED_PROBES_MAX = 2;

    /**
     * After this many probes, which take 12 s, every mount has had time to learn the address of a
     * returned node, to probe it, and to report the result.
     */
    private static final int STEADY_PROBES = 5;

    private @Nullable RpcPeer connection;
    private boolean closed;
    private int failedProbes;
    private int answeredProbes;

    /** The rack and host in the node's last registration with this server. */
    NodeRow.@Nullable Location claimed;

    /** The connection that the node has made, or null. */
    @Nullable RpcPeer connection() {
        return connection;
    }

    /** Whether the node's connection has closed and has not been replaced. */
    boolean isClosed() {
        return closed;
    }

    /** Whether the node does not respond at its port. */
    boolean isUnreachable() {
        return failedProbes >= FAILED_PROBES_MAX;
    }

    /** Whether the node has been responding at its port for so long that all mounts know it. */
    boolean isSteady() {
        return answeredProbes >= STEADY_PROBES;
    }

    /** Resets the state, because a new process may listen at another port. */
    void onRegistered() {
        closed = false;
        failedProbes = 0;
        answeredProbes = 0;
    }

    void onConnected(RpcPeer peer) {
        connection = peer;
        closed = false;
    }

    void onClosed() {
        connection = null;
        closed = true;
    }

    void onProbed(boolean answered) {
        failedProbes = answered ? 0 : Math.min(failedProbes + 1, FAILED_PROBES_MAX);
        if (answered) {
            answeredProbes = Math.min(answeredProbes + 1, STEADY_PROBES);
        } else if (isUnreachable()) {
            answeredProbes = 0;
        }
    }
}
