package org.keelfs.metadata.heal;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.keelfs.metadata.layout.CapabilityIssuer;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.CensusCount;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.nodes.ReplicaCensus;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.StampRun;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.NodeSetCount;
import org.keelfs.schema.NodeSetWalk;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.SectorOutcome;
import org.keelfs.wire.proto.NodeProto.SignedCapability;

/**
 * Asks each node whether it has all sectors of its fragments of erasure-coded chunks (packs). This
 * is needed because an older copy of a store, or one with a damaged log, lacks fragments without
 * knowing it (R12). The check runs after each start of the node or of this server, and once a day.
 * Confined to the service's executor.
 */
final class FragmentRollCall {
    /** Packs of one tick. Each node gets one frame for them. */
    private static final int STEP_ROWS = 256;

    private static final long PERIOD_NS = TimeUnit.DAYS.toNanos(1);

    /** Retry delay for a node that has not responded. */
    private static final long RETRY_NS = TimeUnit.SECONDS.toNanos(3);

    /** The time of a node's next roll call, valid until the node restarts. */
    private record NextCall(long start, long atNs) {}

    private final ServiceContext context;
    private final NodeTable nodes;
    private final ReplicaCensus census;
    private final NodeLinks links;
    private final CapabilityIssuer issuer;
    private final Consumer<ChunkId> onBad;
    private final Map<NodeId, NextCall> next = new HashMap<>();

    /** The nodes of the present walk. */
    private final Set<NodeId> called = new LinkedHashSet<>();

    private NodeSetWalk walk = new NodeSetWalk(List.of());

    /** Number of outstanding calls to nodes and to the census. */
    private int unanswered;

    FragmentRollCall(
            ServiceContext context,
            NodeTable nodes,
            ReplicaCensus census,
            NodeLinks links,
            CapabilityIssuer issuer,
            Consumer<ChunkId> onBad) {
        this.context = context;
        this.nodes = nodes;
        this.census = census;
        this.links = links;
        this.issuer = issuer;
        this.onBad = onBad;
    }

    /** Asks for the fragments of the next packs. */
    void tick(long nowNs) {
        if (unanswered > 0) {
            return;
        }
        if (walk.isOver() || called.isEmpty()) {
            beginWalk(nowNs);
        } else {
            askAll(context.log().read(tables -> walk.next(tables.nodeSets(), STEP_ROWS)));
        }
    }

    /**
     * Checks a rebuilt pack right away, because it has a new node set and the current scan may miss
     * it.
     */
    void onRebuilt(long pack) {
        askAll(List.of(pack));
    }

    private void askAll(List<Long> ids) {
        List<PackRow> packs =
                context.log()
                        .read(
                                tables ->
                                        ids.stream()
                                                .map(tables.packs()::pack)
                                                .filter(Objects::nonNull)
                                                .toList());
        List.copyOf(called).forEach(node -> ask(node, packs));
    }

    private void beginWalk(long nowNs) {
        called.clear();
        for (NodeTable.Node node : nodes.all()) {
            NodeRow row = node.row();
            NextCall call = next.get(row.id());
            boolean due = call == null || call.start != row.lastStart() || nowNs - call.atNs >= 0;
            if (due && nodes.answers(row.id(), nowNs) && !nodes.badFragments().isFull()) {
                called.add(row.id());
                next.put(row.id(), new NextCall(row.lastStart(), nowNs + PERIOD_NS));
            }
        }
        if (!called.isEmpty()) {
            unanswered++;
            census.afterNextCount(this::onCount);
        }
    }

    private void onCount(CensusCount count) {
        unanswered--;
        walk =
                new NodeSetWalk(
                        count.packSets().stream()
                                .map(NodeSetCount::nodeSet)
                                .filter(each -> !Collections.disjoint(each.nodes(), called))
                                .toList());
    }

    private void ask(NodeId node, List<PackRow> packs) {
        var capabilities = new ArrayList<SignedCapability>();
        var operations = new ArrayList<RegisterCodec.Operation>();
        var expected = new ArrayList<StampRun>();
        for (PackRow pack : packs) {
            for (Fragment each : pack.fragments()) {
                if (each.node().equals(node)) {
                    var all = new SectorRun(0, pack.form().stripes().fragmentSectors());
                    operations.add(
                            new RegisterCodec.Operation(
                                    capabilities.size(),
                                    new RegisterRequest.Stamps(each.id(), each.epoch(), all)));
                    capabilities.add(
                            issuer.sign(node, issuer.describe(pack, each, links.subject(), false)));
                    expected.add(new StampRun(all, each.timestamp(), false));
                }
            }
        }
        if (!operations.isEmpty()) {
            unanswered++;
            var _ =
                    links.ask(node, capabilities, operations)
                            .thenAcceptAsync(
                                    answers -> {
                                        unanswered--;
                                        onAnswers(node, operations, expected, answers);
                                    },
                                    context.executor());
        }
    }

    private void onAnswers(
            NodeId node,
            List<RegisterCodec.Operation> asked,
            List<StampRun> expected,
            List<SectorOutcome> answers) {
        boolean complete = !answers.isEmpty();
        for (int i = 0; i < answers.size(); i++) {
            // A node that has just started knows neither its keys nor its number.
            if (!(answers.get(i) instanceof SectorOutcome.Replied(var reply))
                    || reply.equals(new RegisterReply.Refused(RegisterReply.Reason.NOT_A_MEMBER))) {
                complete = false;
            } else if (!(reply instanceof RegisterReply.StampsAnswer told
                    && told.stamps().equals(List.of(expected.get(i))))) {
                onBad.accept(asked.get(i).request().chunk());
            }
        }
        if (!complete || nodes.badFragments().isFull()) {
            called.remove(node);
            long retryNs = context.clock().nanoTime() + RETRY_NS;
            next.computeIfPresent(node, (_, call) -> new NextCall(call.start, retryNs));
        }
    }
}
