package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import com.google.protobuf.MessageLite;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.rpc.LeaderChoice;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.FindLeaderRequest;

/**
 * The connection of a mount or a node to the leader. The product's {@link LeaderChoice} decides
 * which server that is.
 */
final class SimLeaderLink {
    private static final long SILENCE_NS = 1_000 * MS;
    private static final long SEARCH_NS = 200 * MS;
    private static final long FIND_TIMEOUT_MS = 5_000;

    private final FailoverRun run;
    private final SimPeer.Party party;
    private final Runnable onNewLeader;
    private final LeaderChoice<SimServer> choice = new LeaderChoice<>();
    private final Map<SimServer, SimPeer> connections = new LinkedHashMap<>();
    private long heardNs;

    SimLeaderLink(FailoverRun run, SimPeer.Party party, Runnable onNewLeader) {
        this.run = run;
        this.party = party;
        this.onNewLeader = onNewLeader;
        party.host().every(SEARCH_NS, this::search);
    }

    private SimPeer to(SimServer server) {
        SimPeer known = connections.get(server);
        if (known != null && known.isConnected()) {
            return known;
        }
        SimPeer fresh = server.connect(party);
        connections.put(server, fresh);
        return fresh;
    }

    /** The leader, if its connection still lives. */
    private @Nullable SimServer leader() {
        SimServer leader = choice.leader();
        SimPeer peer = connections.get(leader);
        if (leader != null && (peer == null || !peer.isConnected())) {
            choice.onLost(leader);
        }
        return choice.leader();
    }

    private void search() {
        if (leader() != null && party.host().nanoTime() - heardNs < SILENCE_NS) {
            return;
        }
        for (SimServer server : run.raft().servers) {
            to(server)
                    .call(
                            RpcMethod.FIND_LEADER,
                            FindLeaderRequest.getDefaultInstance(),
                            FIND_TIMEOUT_MS,
                            reply -> onView(server, (FindLeaderReply) reply),
                            _ -> {});
        }
    }

    private void onView(SimServer server, FindLeaderReply view) {
        boolean known = server.equals(leader()) && view.getIncarnation() == choice.incarnation();
        if (!choice.onAnswer(server, view.getGroup(), view.getIncarnation())) {
            return;
        }
        heardNs = party.host().nanoTime();
        if (!known) {
            connections.forEach(
                    (other, peer) -> {
                        if (!other.equals(server) && !run.rules.takesLateAnswers()) {
                            peer.close();
                        }
                    });
            onNewLeader.run();
        }
    }

    /** Sends a call once. */
    <M> void call(
            RpcMethod method,
            MessageLite body,
            Class<M> type,
            long timeoutMs,
            Consumer<M> onReply,
            Consumer<RpcStatus> onFailure) {
        SimServer leader = leader();
        if (leader == null) {
            party.host().after(0, () -> onFailure.accept(RpcStatus.NOT_LEADER));
            return;
        }
        to(leader)
                .call(
                        method,
                        body,
                        timeoutMs,
                        reply -> {
                            heardNs = party.host().nanoTime();
                            onReply.accept(type.cast(reply));
                        },
                        status -> {
                            run.checker.require(
                                    status != RpcStatus.FAILED && status != RpcStatus.REFUSED,
                                    FailoverPromise.NO_FAILURE,
                                    () ->
                                            "%s of %s ends %s"
                                                    .formatted(method, party.host().name, status));
                            if (status == RpcStatus.NOT_LEADER) {
                                choice.onLost(leader);
                            }
                            onFailure.accept(status);
                        });
    }
}
