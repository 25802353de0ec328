package org.keelfs.metadata.nodes;

import java.util.ArrayDeque;
import org.keelfs.base.Clock;

/**
 * Holds back calls at the start of a term, until the storage nodes have registered. Nodes register
 * within a moment of each other, but during that moment the late ones would look dead: they would
 * get no chunks, and the status would report them. Confined to the service's executor.
 */
public final class NodeArrival {
    /**
     * How long to wait for the remaining nodes once a majority has registered. A dead node delays
     * calls this long.
     */
    private static final long OTHERS_NS = 400_000_000;

    /** How long to wait for a majority of the nodes. */
    private static final long MOST_NS = 2_000_000_000;

    private final NodeTable nodes;
    private final Clock clock;
    private final ArrayDeque<Runnable> held = new ArrayDeque<>();
    private long endNs;
    private boolean hasMost;
    private boolean over;

    public NodeArrival(NodeTable nodes, Clock clock) {
        this.nodes = nodes;
        this.clock = clock;
        this.endNs = clock.nanoTime() + MOST_NS;
    }

    /** Runs the call now, or when the nodes have registered or have had the time for it. */
    public void after(Runnable call) {
        held.add(call);
        tick();
    }

    /** Runs the calls that need not wait any longer. */
    public void tick() {
        over = over || isOver();
        while (over && !held.isEmpty()) {
            held.remove().run();
        }
    }

    private boolean isOver() {
        var present = nodes.all().stream().filter(node -> !node.row().gone()).toList();
        long registered = present.stream().filter(NodeTable.Node::isRegistered).count();
        if (!hasMost && 2 * registered > present.size()) {
            hasMost = true;
            endNs = clock.nanoTime() + OTHERS_NS;
        }
        return registered == present.size() || clock.nanoTime() - endNs >= 0;
    }
}
