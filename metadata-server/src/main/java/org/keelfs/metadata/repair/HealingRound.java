package org.keelfs.metadata.repair;

import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.model.ChunkId;
import org.keelfs.namespace.ChunkRow;

/**
 * One walk over all chunks, and the most urgent moves that it has found. The moves begin when the
 * walk is over. Pure.
 */
final class HealingRound {
    /** Moves of one round, which take longer than a walk. The next round finds the rest. */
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

    private long last;
    private boolean walked;
    private boolean unfinished;
    private String needs = "";

    /**
     * A chunk with a replica that has to move.
     *
     * @param urgency by {@link MoveChooser}; smaller is first
     */
    record PendingMove(int urgency, ChunkId chunk) {}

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
            int urgency = chooser.urgency(row.replicas());
            if (urgency < MoveChooser.NONE) {
                wishes.add(new PendingMove(urgency, row.id()));
                if (wishes.size() > WISHES_MAX) {
                    wishes.pollLast();
                    unfinished = true;
                }
            }
            last = row.id().value();
        }
        walked = end;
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

    /** Some chunk cannot move before an administrator helps. */
    void miss(String what) {
        needs = what;
    }

    /** The help that healing needs from an administrator, or an empty text. */
    String needs() {
        return needs;
    }

    /** Until the next round. */
    long pauseNs() {
        if (unfinished) {
            return PAUSE_NS;
        }
        return needs.isEmpty() ? IDLE_NS : STUCK_NS;
    }
}
