package org.keelfs.metadata.heal;

import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.placement.FragmentChooser;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.metadata.placement.MoveChooser.Obstacle;
import org.keelfs.model.ChunkId;
import org.keelfs.namespace.ChunkRow;
import org.keelfs.namespace.PackRow;

/**
 * One walk over all chunks, and the most urgent moves that it has found. The moves begin when the
 * walk is over. Pure.
 *
 * <p>A round may find more moves than it can keep. The next round then goes on behind the last one
 * that was kept, and walks only until it has enough moves that are as urgent. So the chunks are not
 * walked anew for each few thousand moves: a walk over ten million takes two minutes.
 */
final class HealingRound {
    /** Moves of one round. The next round finds the rest. */
    static final int WISHES_MAX = 4_096;

    /** Pause before the next round while chunks are on their way or have to be tried again. */
    private static final long PAUSE_NS = 2_000_000_000L;

    /** Pause while no move is possible. A node that comes ends it. */
    private static final long STUCK_NS = 10_000_000_000L;

    /** Pause when nothing has to move. A node that comes or leaves ends it. */
    private static final long IDLE_NS = 600_000_000_000L;

    private final TreeSet<PendingMove> wishes =
            new TreeSet<>(
                    Comparator.comparingInt(PendingMove::urgency)
                            .thenComparing(PendingMove::chunk));

    /** The last move of the round before, or null if this round walks from the first chunk. */
    private final @Nullable PendingMove behind;

    /** The last move of this round, or null if it has kept all moves that it could find. */
    private @Nullable PendingMove cutAt;

    private long last;
    private boolean walked;
    private boolean unfinished;
    private boolean nodesChanged;
    private String needs = "";

    /**
     * A chunk with a replica that has to move.
     *
     * @param urgency by {@link MoveChooser}; smaller is first
     */
    record PendingMove(int urgency, ChunkId chunk) {}

    /** A round that walks from the first chunk. */
    HealingRound() {
        behind = null;
    }

    private HealingRound(PendingMove behind, String needs) {
        this.behind = behind;
        this.needs = needs;
        last = behind.chunk().value();
        // The chunks in front need another look.
        unfinished = true;
    }

    /** The round after this one. */
    HealingRound next() {
        return cutAt == null || nodesChanged ? new HealingRound() : new HealingRound(cutAt, needs);
    }

    /** Whether this round ends a walk over all chunks. */
    boolean endsWalk() {
        return cutAt == null;
    }

    /**
     * A node has come or gone. Chunks that were left out may move now, so the next round walks all.
     */
    void onNodesChanged() {
        nodesChanged = true;
    }

    /** The last chunk that the walk has seen; 0 before the first one. */
    long last() {
        return last;
    }

    /** Whether the walk is over. */
    boolean isWalked() {
        return walked;
    }

    /**
     * The next chunks.
     *
     * @param end whether there are no more
     */
    void onRows(List<ChunkRow> rows, boolean end, MoveChooser chooser) {
        for (ChunkRow row : rows) {
            if (canMove(row, chooser)) {
                add(new PendingMove(chooser.urgency(row), row.id()));
            }
            last = row.id().value();
        }
        endStep(end);
    }

    /** The same for a walk over packs. Their ids are drawn like those of chunks. */
    void onPacks(List<PackRow> rows, boolean end, FragmentChooser chooser) {
        for (PackRow row : rows) {
            if (moveOf(row, chooser) instanceof FragmentChooser.FragmentMove move) {
                add(new PendingMove(move.urgency(), new ChunkId(row.id())));
            }
            last = row.id();
        }
        endStep(end);
    }

    /**
     * The rebuild that a pack needs and that can begin, or null. Notes the help that the pack
     * needs.
     */
    FragmentChooser.@Nullable FragmentMove moveOf(PackRow row, FragmentChooser chooser) {
        FragmentChooser.FragmentMove move = chooser.choose(row);
        if (move != null && move.target() == null) {
            onStuck(move.needs());
            return null;
        }
        return move;
    }

    /** Healing cannot go on without this help. */
    void onStuck(String help) {
        needs = help;
    }

    private void add(PendingMove wish) {
        wishes.add(wish);
        if (wishes.size() > WISHES_MAX) {
            wishes.pollLast();
            cutAt = wishes.last();
            unfinished = true;
        }
    }

    private void endStep(boolean end) {
        walked = end || (behind != null && cutAt != null && cutAt.urgency() <= behind.urgency());
    }

    /** Whether a replica has to move and can. Notes the help that the chunk needs. */
    boolean canMove(ChunkRow row, MoveChooser chooser) {
        int urgency = chooser.urgency(row);
        if (urgency >= MoveChooser.NONE) {
            return false;
        }
        Obstacle obstacle = chooser.obstacle(row);
        if (obstacle == Obstacle.NO_MAJORITY) {
            needs = "a node with another replica of " + row.id() + " has to come back";
        } else if (obstacle == Obstacle.NO_TARGET && urgency < MoveChooser.RACK) {
            needs = "one more storage node with free space is needed";
        }
        return obstacle == Obstacle.NONE;
    }

    /** The most urgent wish that is left, or null. */
    @Nullable PendingMove first() {
        return wishes.isEmpty() ? null : wishes.first();
    }

    void remove(PendingMove wish) {
        wishes.remove(wish);
    }

    /** A chunk needs another look soon. */
    void retrySoon() {
        unfinished = true;
    }

    /** Whether some chunk needs another look soon. */
    boolean isUnfinished() {
        return unfinished;
    }

    /** The help that healing needs from an administrator, or an empty text. */
    String needs() {
        return needs;
    }

    /** Until the next round. */
    long pauseNs() {
        if (cutAt != null) {
            return 0;
        }
        if (unfinished) {
            return PAUSE_NS;
        }
        return needs.isEmpty() ? IDLE_NS : STUCK_NS;
    }
}
