package org.keelfs.it.sim;

import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.NodeId;
import org.keelfs.register.Membership;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.Round;
import org.keelfs.register.RoundEffects;

/**
 * Runs one protocol round over the simulated network. Like a production driver, it sends the
 * round's requests, feeds it replies and timer ticks, and passes on its outcome.
 */
final class RoundRunner<O> implements RoundEffects<O> {
    private final SimCluster cluster;
    private final int endpoint;
    private final Consumer<Runnable> gate;
    private final Function<NodeId, Membership> membership;
    private final Consumer<O> done;
    private final Round<O> round;
    private long armedNs = Long.MAX_VALUE;
    private @Nullable O outcome;
    private boolean ended;

    /**
     * @param gate delivers messages to the endpoint: now, later (paused) or never (dead)
     */
    RoundRunner(
            SimCluster cluster,
            int endpoint,
            Consumer<Runnable> gate,
            Function<NodeId, Membership> membership,
            Round<O> round,
            Consumer<O> done) {
        this.cluster = cluster;
        this.endpoint = endpoint;
        this.gate = gate;
        this.membership = membership;
        this.round = round;
        this.done = done;
    }

    Round<O> round() {
        return round;
    }

    void start() {
        round.start(cluster.scheduler.nowNs(), this);
        settle();
    }

    /** Sets the timer and passes on the outcome. Call it after each input to the round. */
    void settle() {
        round.invariants();
        arm();
        var finished = outcome;
        if (finished != null) {
            outcome = null;
            cluster.trace("%d %s: %s", endpoint, round.getClass().getSimpleName(), finished);
            done.accept(finished);
        }
    }

    private void arm() {
        long next = round.nextDeadlineNs();
        if (next == armedNs || next == Long.MAX_VALUE) {
            return;
        }
        armedNs = next;
        cluster.scheduler.after(
                next - cluster.scheduler.nowNs(), endpoint, () -> gate.accept(() -> tick(next)));
    }

    private void tick(long armedFor) {
        if (armedFor != armedNs) {
            return;
        }
        armedNs = Long.MAX_VALUE;
        long now = cluster.scheduler.nowNs();
        if (round.nextDeadlineNs() <= now) {
            round.onTick(now, this);
            Invariant.check(
                    round.nextDeadlineNs() > now, "after a tick the next deadline is ahead");
        }
        settle();
    }

    @Override
    public void send(NodeId to, RegisterRequest request) {
        cluster.trace("%d -> %s %s", endpoint, to, request);
        cluster.network.send(endpoint, to.value(), () -> arrive(to, request));
    }

    /** A late WRITE may still be in its client's queue, and be shed there. */
    private void arrive(NodeId to, RegisterRequest request) {
        int shedPercent =
                ended && request instanceof RegisterRequest.Write && !cluster.healed()
                        ? cluster.options.shedPercent
                        : 0;
        if (shedPercent > 0 && cluster.scheduler.chance(shedPercent)) {
            gate.accept(
                    () -> {
                        round.onFailure(to, request, cluster.scheduler.nowNs(), this);
                        settle();
                    });
        } else {
            cluster.node(to)
                    .receive(request, membership.apply(to), reply -> answer(to, request, reply));
        }
    }

    private void answer(NodeId from, RegisterRequest request, RegisterReply reply) {
        cluster.network.send(
                from.value(),
                endpoint,
                () ->
                        gate.accept(
                                () -> {
                                    cluster.trace("%d <- %s %s", endpoint, from, reply);
                                    round.onReply(
                                            from, request, reply, cluster.scheduler.nowNs(), this);
                                    settle();
                                }));
    }

    @Override
    public void finish(O result) {
        Invariant.check(outcome == null, "a round finishes once");
        outcome = result;
        ended = true;
    }
}
