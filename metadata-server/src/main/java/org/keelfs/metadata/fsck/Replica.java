package org.keelfs.metadata.fsck;

import org.keelfs.model.NodeId;
import org.keelfs.register.Digest;

/**
 * The state of one replica of a chunk.
 *
 * @param sealed the last epoch in which it was sealed
 * @param digest over the versions of its sectors
 */
record Replica(NodeId node, State state, long sealed, Digest digest) {
    /** Whether the replica can vote, and if not, why. */
    enum State {
        /** The node responds. A chunk that was never written has no seal and no sector anywhere. */
        VOTES("has another version"),
        /** The node responds, but its store may lack writes that it acknowledged (R12). */
        NON_VOTING("is an older copy"),
        /** The node claims a seal in an epoch that was never allocated for the chunk. */
        UNTRUE("claims a seal that cannot exist"),
        /** The node reports that it has lost data. */
        DAMAGED("is damaged"),
        /** The node is alive, but has not replied to this query. */
        UNANSWERED("has not responded"),
        /** The node sends no heartbeats. It may come back with all its data. */
        SILENT("is unreachable"),
        /** An administrator has removed the node. */
        REMOVED("was removed");

        /** The words for this state in a message. */
        final String text;

        State(String text) {
            this.text = text;
        }
    }

    /** A replica without a seal. */
    static Replica of(NodeId node, State state) {
        return new Replica(node, state, 0, Digest.EMPTY);
    }

    boolean votes() {
        return state == State.VOTES;
    }

    /** Whether its seal and digest are known. */
    boolean answers() {
        return votes() || state == State.NON_VOTING;
    }

    /** Whether the replica is permanently lost. An unreachable replica is not considered lost. */
    boolean isLost() {
        return state == State.DAMAGED || state == State.UNTRUE || state == State.REMOVED;
    }
}
