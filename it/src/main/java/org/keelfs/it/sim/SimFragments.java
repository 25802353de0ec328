package org.keelfs.it.sim;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.Membership;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.schema.Fragment;

/**
 * Reads and writes fragments over the simulated network.
 *
 * @param gate as for a {@link RoundRunner}
 */
record SimFragments(SimCluster cluster, int endpoint, Consumer<Runnable> gate) {
    static final SectorRun ROW = new SectorRun(0, 1);
    private static final int ATTEMPTS = 3;

    /** Reads the fragments, and passes those that were read to the callback, by index. */
    void read(List<Fragment> all, Consumer<Map<Integer, Long>> done) {
        ask(
                all,
                i -> new RegisterRequest.Read(all.get(i).id(), all.get(i).epoch(), ROW),
                replies -> {
                    var read = new TreeMap<Integer, Long>();
                    replies.forEach(
                            (i, reply) -> {
                                if (reply instanceof RegisterReply.Values(var values)
                                        && !values.isEmpty()) {
                                    read.put(i, SimPayload.valuesOf(ROW, values).getFirst());
                                }
                            });
                    done.accept(read);
                });
    }

    /** Writes the fragments, and passes the number of durable ones to the callback. */
    void write(List<Fragment> all, IntFunction<Long> values, Consumer<Long> done) {
        ask(
                all,
                i ->
                        new RegisterRequest.Write(
                                all.get(i).id(),
                                all.get(i).epoch(),
                                ROW,
                                all.get(i).timestamp(),
                                new SimPayload(values.apply(i), 1)),
                replies ->
                        done.accept(
                                replies.values().stream()
                                        .filter(RegisterReply.Stored.class::isInstance)
                                        .count()));
    }

    private void ask(
            List<Fragment> all,
            IntFunction<RegisterRequest> requests,
            Consumer<Map<Integer, RegisterReply>> done) {
        new Exchange(all, requests, done).send(ATTEMPTS);
    }

    /** One request to each fragment, repeated while its node does not respond. */
    private final class Exchange {
        private final List<Fragment> all;
        private final IntFunction<RegisterRequest> requests;
        private final Consumer<Map<Integer, RegisterReply>> done;
        private final Map<Integer, RegisterReply> replies = new TreeMap<>();
        private boolean ended;

        Exchange(
                List<Fragment> all,
                IntFunction<RegisterRequest> requests,
                Consumer<Map<Integer, RegisterReply>> done) {
            this.all = all;
            this.requests = requests;
            this.done = done;
        }

        void send(int attemptsLeft) {
            if (ended || attemptsLeft == 0) {
                end();
                return;
            }
            IntStream.range(0, all.size())
                    .filter(i -> !replies.containsKey(i))
                    .forEach(this::sendOne);
            cluster.scheduler.after(
                    SimCluster.ATTEMPT_NS,
                    endpoint,
                    () -> gate.accept(() -> send(attemptsLeft - 1)));
        }

        private void sendOne(int i) {
            NodeId node = all.get(i).node();
            var membership = new Membership(true, all.get(i).epoch());
            Consumer<RegisterReply> back =
                    reply ->
                            cluster.network.send(
                                    node.value(),
                                    endpoint,
                                    () -> gate.accept(() -> onReply(i, reply)));
            cluster.network.send(
                    endpoint,
                    node.value(),
                    () -> cluster.node(node).receive(requests.apply(i), membership, back));
        }

        private void onReply(int i, RegisterReply reply) {
            cluster.trace(
                    "%d <- %s for %s: %s", endpoint, all.get(i).node(), all.get(i).id(), reply);
            replies.put(i, reply);
            if (replies.size() == all.size()) {
                end();
            }
        }

        private void end() {
            if (!ended) {
                ended = true;
                done.accept(replies);
            }
        }
    }
}
