package org.keelfs.it.sim;

import java.util.ArrayDeque;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * The simulated network, which may lose, duplicate, reorder or greatly delay messages. Endpoints
 * are numbered: 0 is the metadata server, storage nodes start at 1, and clients start at 1000.
 */
final class SimNetwork {
    private static final long HOP_MIN_NS = 500;
    private static final long HOP_MAX_NS = 3_000;
    private static final long LATE_MAX_NS = 300_000;
    private static final long SLOW_MIN_NS = 20_000;
    private static final long SLOW_MAX_NS = 150_000;
    private static final long RETRY_NS = 10_000;

    private final SimScheduler scheduler;
    private final SimOptions options;
    private final TreeSet<Integer> isolated = new TreeSet<>();

    /** Endpoints that do not reach the metadata server. */
    private final TreeSet<Integer> cutFromMetadata = new TreeSet<>();

    /** Endpoints that reach only each other. */
    private final TreeSet<Integer> partitioned = new TreeSet<>();

    private final TreeSet<Long> slow = new TreeSet<>();
    private final TreeMap<Long, ArrayDeque<Runnable>> connections = new TreeMap<>();
    private boolean calm;

    SimNetwork(SimScheduler scheduler, SimOptions options) {
        this.scheduler = scheduler;
        this.options = options;
        for (int i = 0; i < options.slowLinks; i++) {
            int client = SimClient.FIRST_ENDPOINT + scheduler.below(options.clients);
            int node = 1 + scheduler.below(options.replicas + options.spareNodes);
            slow.add(scheduler.chance(50) ? link(client, node) : link(node, client));
        }
    }

    private static long link(int from, int to) {
        return ((long) from << Integer.SIZE) + to;
    }

    /** Ends all faults, so that no later message is lost, duplicated or late. */
    void heal() {
        calm = true;
        isolated.clear();
        partitioned.clear();
        cutFromMetadata.clear();
    }

    /**
     * @param wholly true: cut off from all endpoints; false: only from the metadata server
     */
    void isolate(int endpoint, boolean wholly) {
        (wholly ? isolated : cutFromMetadata).add(endpoint);
    }

    /** Cuts these endpoints off from all others, and ends the last partition. */
    void partition(List<Integer> endpoints) {
        partitioned.clear();
        partitioned.addAll(endpoints);
    }

    void join(int endpoint) {
        isolated.remove(endpoint);
        cutFromMetadata.remove(endpoint);
    }

    boolean cut(int from, int to) {
        return isolated.contains(from)
                || isolated.contains(to)
                || partitioned.contains(from) != partitioned.contains(to)
                || (to == SimMetadata.ENDPOINT && cutFromMetadata.contains(from))
                || (from == SimMetadata.ENDPOINT && cutFromMetadata.contains(to));
    }

    /** A message that may get lost. */
    void send(int from, int to, Runnable deliver) {
        if (!calm && scheduler.chance(options.lossPercent)) {
            return;
        }
        int copies = !calm && scheduler.chance(options.duplicatePercent) ? 2 : 1;
        for (int i = 0; i < copies; i++) {
            long delay = delay();
            if (!calm && slow.contains(link(from, to))) {
                delay += scheduler.between(SLOW_MIN_NS, SLOW_MAX_NS);
            }
            scheduler.after(
                    delay,
                    to,
                    () -> {
                        if (!cut(from, to)) {
                            deliver.run();
                        }
                    });
        }
    }

    /** A message on the connection of a mount and the metadata server: first in, first out. */
    void sendInOrder(int from, int to, Runnable deliver) {
        var queue = connections.computeIfAbsent(link(from, to), _ -> new ArrayDeque<>());
        queue.add(deliver);
        scheduler.after(delay(), to, () -> deliverNext(from, to, queue));
    }

    private void deliverNext(int from, int to, ArrayDeque<Runnable> queue) {
        if (cut(from, to)) {
            scheduler.after(RETRY_NS, to, () -> deliverNext(from, to, queue));
        } else {
            queue.remove().run();
        }
    }

    /** Sends a request and its reply in order, as {@link #sendInOrder} does. */
    <A> void ask(int from, int to, Consumer<Consumer<A>> question, Consumer<A> answer) {
        sendInOrder(
                from,
                to,
                () -> question.accept(a -> sendInOrder(to, from, () -> answer.accept(a))));
    }

    private long delay() {
        if (!calm && scheduler.chance(options.latePercent)) {
            return scheduler.between(HOP_MAX_NS, LATE_MAX_NS);
        }
        return scheduler.between(HOP_MIN_NS, HOP_MAX_NS);
    }
}
