package org.keelfs.metadata.heal;

import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.placement.FragmentChooser;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.NodeSet;
import org.keelfs.schema.NodeSetCount;
import org.keelfs.schema.NodeSetWalk;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.Tables;

/**
 * One search for the chunks that have to move, designed to avoid scanning all chunks. A round
 * starts from a count of the census, and sorts the replica sets by urgency. It then reads the
 * chunks of the sets that need a move from the index by node set, only as fast as the moves are
 * started. No other chunk is read. Confined to the service's executor.
 */
final class HealingRound {
    /** Maximum number of pending moves, enough for several ticks. */
    static final int WISHES_MAX = 4_096;

    /** Rows of one tick: some milliseconds of reading, and 10,000 moves a second. */
    static final int TICK_ROWS = 1_024;

    /** Sets that one tick sorts: some milliseconds. */
    private static final int TICK_SETS = 4_096;

    /**
     * Equally urgent sets take turns with this many chunks each, so that all their nodes are kept
     * copying.
     */
    private static final int TURN_ROWS = 64;

    /** The search for the most similar set costs as much as reading this many rows. */
    private static final int SEARCH_ROWS = 16;

    /** Ticks spent on less urgent moves before urgent chunks are checked again: half a minute. */
    private static final int LESSER_TICKS = 300;

    /**
     * Consolidation takes days. A round gives it a minute, so that other moves are found in time.
     */
    static final int SURPLUS_TICKS = 600;

    /** Pause before the next round while chunks are on their way or have to be tried again. */
    private static final long PAUSE_NS = 2_000_000_000L;

    /** Pause while no move is possible. It ends early when a node joins or returns. */
    private static final long STUCK_NS = 10_000_000_000L;

    /**
     * Pause when nothing has to move. It ends early when a node joins, returns, leaves or has free
     * space again.
     */
    private static final long IDLE_NS = 600_000_000_000L;

    private final TreeSet<PendingMove> wishes =
            new TreeSet<>(
                    Comparator.comparingInt(PendingMove::urgency)
                            .thenComparing(PendingMove::chunk));

    /** The sets that need a move and have unread chunks, by their urgency. */
    private final TreeMap<Integer, Deque<PendingSet>> sets = new TreeMap<>();

    /** The replica sets still to be sorted, or null until the census count has arrived. */
    private @Nullable Iterator<NodeSetCount> unsorted;

    private Iterator<Long> damaged = Collections.emptyIterator();
    private boolean begun;
    private boolean unfinished;
    private boolean nodesChanged;

    /** Whether the round has given up some sets, so that the next round sorts them anew. */
    private boolean cut;

    private String needs = "";

    /** Ticks left for less urgent moves, or 0 if no limit is in effect. */
    private int lesserTicks;

    /**
     * A chunk with a replica that has to move.
     *
     * @param urgency by {@link MoveChooser}; smaller is first
     */
    record PendingMove(int urgency, ChunkId chunk) {}

    /**
     * @param unread chunks of the set that have not been read yet, according to the census count
     */
    private record PendingSet(NodeSet nodeSet, NodeSetWalk walk, long unread) {}

    /**
     * The rules for chunks, or those for erasure-coded chunks (packs). An urgency is NONE if
     * nothing has to move.
     */
    private interface Judge {
        int urgency(NodeSet nodeSet);

        boolean canMove(NodeSet nodeSet);

        /**
         * The urgency of one chunk or pack. It is also NONE if the move cannot start, in which case
         * the required administrator action is recorded.
         */
        int urgency(Tables tables, long id);
    }

    /** Returns true once: the caller then asks the census for a count. */
    boolean begin() {
        boolean first = !begun;
        begun = true;
        return first;
    }

    /**
     * @param damagedPacks packs that must be checked regardless of their node set
     */
    void onCount(List<NodeSetCount> counted, Set<Long> damagedPacks) {
        unsorted = counted.iterator();
        damaged = damagedPacks.iterator();
    }

    /** Whether this round ends a walk over all sets. */
    boolean endsWalk() {
        return !cut;
    }

    /** A node has come or gone, or a fragment is bad. Other moves may be more urgent now. */
    void onNodesChanged() {
        nodesChanged |= begun;
        unfinished |= begun;
    }

    /** Whether the sets are sorted, so that moves may begin. */
    boolean isWalked() {
        return unsorted != null && !unsorted.hasNext() && !damaged.hasNext();
    }

    /** Whether all moves of this round are found and taken. */
    boolean isOver() {
        return isWalked() && sets.isEmpty() && wishes.isEmpty();
    }

    /** Finds the next moves of chunks. */
    HealingRound findMoves(Tables tables, MoveChooser chooser) {
        return find(
                tables,
                new Judge() {
                    @Override
                    public int urgency(NodeSet nodeSet) {
                        ReplicaSet set = nodeSet.replicas();
                        return chooser.mayMoveSome(set) ? MoveChooser.FILL : chooser.urgency(set);
                    }

                    @Override
                    public boolean canMove(NodeSet nodeSet) {
                        ReplicaSet set = nodeSet.replicas();
                        return chooser.mayMoveSome(set)
                                || chooser.obstacle(set) == MoveChooser.Obstacle.NONE;
                    }

                    @Override
                    public int urgency(Tables from, long id) {
                        return from.chunk(new ChunkId(id)) instanceof ChunkRow row
                                        && HealingRound.this.canMove(row, chooser)
                                ? chooser.urgency(row)
                                : MoveChooser.NONE;
                    }
                });
    }

    /** Finds the next rebuilds of packs. Pack ids are allocated like chunk ids. */
    HealingRound findRebuilds(Tables tables, FragmentChooser chooser) {
        return find(
                tables,
                new Judge() {
                    @Override
                    public int urgency(NodeSet nodeSet) {
                        return chooser.urgency(nodeSet);
                    }

                    @Override
                    public boolean canMove(NodeSet nodeSet) {
                        return chooser.choose(nodeSet) instanceof FragmentChooser.FragmentMove move
                                && move.target() != null;
                    }

                    @Override
                    public int urgency(Tables from, long id) {
                        return from.packs().pack(id) instanceof PackRow row
                                ? urgencyOf(moveOf(row, chooser))
                                : MoveChooser.NONE;
                    }
                });
    }

    private static int urgencyOf(FragmentChooser.@Nullable FragmentMove move) {
        return move == null ? MoveChooser.NONE : move.urgency();
    }

    private HealingRound find(Tables tables, Judge judge) {
        for (int i = 0; i < TICK_SETS && unsorted != null && unsorted.hasNext(); i++) {
            NodeSetCount set = unsorted.next();
            int urgency = judge.urgency(set.nodeSet());
            if (urgency < MoveChooser.NONE) {
                add(
                        urgency,
                        new PendingSet(
                                set.nodeSet(),
                                new NodeSetWalk(List.of(set.nodeSet())),
                                set.count()));
            }
        }
        int rows = 0;
        for (; rows < TICK_ROWS && damaged.hasNext(); rows++) {
            look(tables, judge, damaged.next());
        }
        while (rows < TICK_ROWS && isWalked() && wantsMore()) {
            rows += takeTurn(tables, judge);
        }
        if (nodesChanged && isWalked() && !wishes.isEmpty() && !sets.isEmpty()) {
            sets.clear();
            cut = true;
        }
        limitLesserMoves();
        if (nodesChanged) {
            endConsolidation();
        }
        return this;
    }

    /** Gives up the moves from surplus sets that are known so far. */
    void endConsolidation() {
        sets.remove(MoveChooser.SURPLUS);
        wishes.tailSet(new PendingMove(MoveChooser.SURPLUS, new ChunkId(0))).clear();
    }

    /**
     * Limits the time spent on less urgent moves. An urgent move may fail or leave another one to
     * do, which must not wait for rebalancing that can take days.
     */
    private void limitLesserMoves() {
        if (!wishes.isEmpty() && wishes.first().urgency() < MoveChooser.RACK) {
            lesserTicks = LESSER_TICKS;
        } else if (lesserTicks > 0 && --lesserTicks == 0) {
            endConsolidation();
            cut |= !isOver();
            sets.clear();
            wishes.clear();
            unfinished = true;
        } else if (lesserTicks == 0
                && !wishes.isEmpty()
                && wishes.first().urgency() == MoveChooser.SURPLUS) {
            lesserTicks = SURPLUS_TICKS;
        }
    }

    private void add(int urgency, PendingSet set) {
        sets.computeIfAbsent(urgency, _ -> new ArrayDeque<>()).add(set);
    }

    private void giveNextTurn(int urgency, PendingSet set) {
        Deque<PendingSet> queue = sets.get(urgency);
        if (urgency != MoveChooser.FILL || queue == null) {
            add(urgency, set);
            return;
        }
        Deque<PendingSet> ahead = new ArrayDeque<>();
        while (!queue.isEmpty() && ahead.size() < MoveChooser.FILLING_SETS_MAX - 1) {
            ahead.push(queue.remove());
        }
        queue.push(set);
        ahead.forEach(queue::push);
    }

    private boolean wantsMore() {
        return !sets.isEmpty()
                && (wishes.size() < WISHES_MAX || sets.firstKey() < wishes.first().urgency());
    }

    /** Reads some chunks of the most urgent set. Returns the cost in rows. */
    private int takeTurn(Tables tables, Judge judge) {
        var first = sets.firstEntry();
        PendingSet set = first.getValue().remove();
        if (first.getValue().isEmpty()) {
            sets.remove(first.getKey());
        }
        int urgency = judge.urgency(set.nodeSet);
        if (urgency >= MoveChooser.NONE) {
            return 1;
        }
        // For a set that cannot move, one chunk is enough to determine what the administrator must
        // do.
        boolean canMove = judge.canMove(set.nodeSet);
        List<Long> ids = set.walk.next(tables.nodeSets(), canMove ? TURN_ROWS : 1);
        ids.forEach(id -> look(tables, judge, id));
        long unread = set.unread - ids.size();
        if (set.walk.isOver()) {
            unfinished |= unread > 0; // A chunk has left since the count, perhaps for a new set.
        } else if (canMove) {
            giveNextTurn(urgency, new PendingSet(set.nodeSet, set.walk, unread));
        }
        int searches = set.nodeSet.isOfPacks() ? 1 + ids.size() : 1;
        return 1 + ids.size() + (urgency == MoveChooser.SURPLUS ? SEARCH_ROWS * searches : 0);
    }

    private void look(Tables tables, Judge judge, long id) {
        int urgency = judge.urgency(tables, id);
        if (urgency < MoveChooser.NONE) {
            wishes.add(new PendingMove(urgency, new ChunkId(id)));
        }
    }

    /**
     * The rebuild that a pack needs and that can start, or null. If it cannot start, records the
     * required administrator action.
     */
    FragmentChooser.@Nullable FragmentMove moveOf(PackRow row, FragmentChooser chooser) {
        FragmentChooser.FragmentMove move = chooser.choose(row);
        if (move != null && move.target() == null) {
            onStuck(move.needs());
            return null;
        }
        return move;
    }

    /** Records the administrator action without which healing cannot continue. */
    void onStuck(String help) {
        needs = help;
    }

    /**
     * Whether a replica has to move and can. If it cannot, records the required administrator
     * action.
     */
    boolean canMove(ChunkRow row, MoveChooser chooser) {
        int urgency = chooser.urgency(row);
        if (urgency >= MoveChooser.NONE) {
            return false;
        }
        MoveChooser.Obstacle obstacle = chooser.obstacle(row);
        if (obstacle == MoveChooser.Obstacle.NO_MAJORITY && urgency < MoveChooser.SURPLUS) {
            needs = "a node with another replica of " + row.id() + " has to come back";
        } else if (obstacle == MoveChooser.Obstacle.NO_TARGET && urgency < MoveChooser.RACK) {
            needs = "one more storage node with free space is needed";
        }
        return obstacle == MoveChooser.Obstacle.NONE;
    }

    /** The most urgent pending move, or null. */
    @Nullable PendingMove first() {
        return wishes.isEmpty() ? null : wishes.first();
    }

    void remove(PendingMove wish) {
        wishes.remove(wish);
    }

    /** Makes the next round start soon, because a chunk has to be checked again. */
    void retrySoon() {
        unfinished = true;
    }

    /** Whether some chunk has to be checked again soon. */
    boolean isUnfinished() {
        return unfinished;
    }

    /** The action that healing requires from an administrator, or an empty string. */
    String needs() {
        return needs;
    }

    /** Delay before the next round. */
    long pauseNs() {
        if (cut) {
            return 0;
        }
        if (unfinished) {
            return PAUSE_NS;
        }
        return needs.isEmpty() ? IDLE_NS : STUCK_NS;
    }
}
