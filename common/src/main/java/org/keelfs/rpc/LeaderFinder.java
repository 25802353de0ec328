package org.keelfs.rpc;

import com.google.protobuf.MessageLite;
import io.netty.channel.EventLoop;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;
import org.keelfs.base.Invariant;
import org.keelfs.base.TransferProgress;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An RPC client that finds the leader among the metadata servers and sends all calls to it (DESIGN,
 * "Finding the leader"). It polls the servers with FIND_LEADER, and follows the leadership when it
 * moves. Thread-safe. The state and all connections belong to one event loop, so that no reply from
 * an old leader is handled after the switch to a new one.
 *
 * <p>Calls wait while no leader is known, and a call that is rejected with NOT_LEADER is sent
 * again. A call that was in flight during a leader change fails with UNREACHABLE, because only its
 * caller knows whether it is safe to repeat. A waiting call fails with NOT_LEADER if no majority of
 * the servers responds. With a single server, calls go to the configured address without waiting
 * for a FIND_LEADER reply.
 */
public final class LeaderFinder implements RpcClient {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderFinder.class);

    /** Interval between two polls of a server while searching for the leader. */
    private static final long SEARCH_NS = 100_000_000;

    /**
     * A search that takes longer than this is not an ordinary election, so it slows to the interval
     * {@link #WATCH_NS}.
     */
    private static final long QUICK_NS = 30_000_000_000L;

    /** Interval between two checks of the connection to the leader. */
    private static final long WATCH_NS = 250_000_000;

    /** Interval between two polls of a group's leader. The replies report membership changes. */
    private static final long POLL_NS = 750_000_000;

    /**
     * The other servers are polled once the leader has left a poll unanswered for a random time
     * between this and twice this. No election is faster than that.
     */
    private static final long LIVENESS_TIMEOUT_NS = 500_000_000;

    /** Maximum backoff between two polls while the followers still name the unresponsive leader. */
    private static final long BACKOFF_NS_MAX = 1_000_000_000;

    /** A connection to a follower is closed after this time without a poll. */
    private static final long IDLE_NS = 10_000_000_000L;

    /** A call waits this long for a majority. A server that restarts is often back by then. */
    private static final long MAJORITY_NS = 3_000_000_000L;

    /** The {@link #hearsay} is used if no other server has responded within this time. */
    private static final long HEARSAY_AFTER_NS = 1_000_000_000;

    /**
     * Limit on the known addresses. Servers with outdated member lists may name different members.
     */
    private static final int ADDRESSES_MAX = 64;

    private final RpcTransport transport;
    private final EventLoop loop;
    private final RpcHandler incoming;
    private final StoredMembers stored;
    private final ServerAddress configured;
    private final Map<String, ServerAddress> addresses = new LinkedHashMap<>();
    private final LeaderChoice<ServerAddress> choice = new LeaderChoice<>();
    private final ArrayDeque<LeaderCall> waiting = new ArrayDeque<>();

    /**
     * The servers that only other processes on this host know. They are a last resort until the
     * first reply, because they may be outdated or belong to another cluster.
     */
    private final List<MetadataMember> hearsay;

    /**
     * Randomized per process, so that the processes do not all connect to the followers at once.
     */
    private final long livenessTimeoutNs =
            LIVENESS_TIMEOUT_NS + ThreadLocalRandom.current().nextLong(LIVENESS_TIMEOUT_NS);

    /** The server that receives new calls, or null while they must wait. */
    private volatile @Nullable ServerAddress route;

    /** The last server that got calls. */
    private volatile ServerAddress used;

    private volatile FindLeaderReply view = FindLeaderReply.getDefaultInstance();
    private volatile Runnable onNewLeader = () -> {};

    private List<MetadataMember> members;
    private long foundNs = System.nanoTime();
    private @Nullable Future<?> tick;
    private boolean closed;

    /**
     * Starts searching for the leader. The finder is closed together with the transport.
     *
     * @param host the configured address, together with the port
     * @param certificate the certificate file of this process; the {@link MemberList} is stored
     *     next to it
     * @param blocking executor that writes that list
     * @param incoming handles calls from the leader
     */
    public LeaderFinder(
            RpcTransport transport,
            String host,
            int port,
            Path certificate,
            Executor blocking,
            RpcHandler incoming) {
        this.transport = transport;
        this.loop = transport.leaderLoop();
        this.incoming = incoming;
        this.stored = new StoredMembers(MemberList.fileBeside(certificate), blocking);
        this.configured = new ServerAddress(transport, loop, host, port, incoming);
        this.used = configured;
        this.members = stored.members();
        addresses.put(configured.toString(), configured);
        addAddresses(members);
        this.hearsay = new ArrayList<>(stored.allOnHost());
        hearsay.removeIf(each -> addresses.containsKey(addressOf(each)));
        transport.closeAtEnd(this);
        loop.execute(this::start);
    }

    /** Starts searching for the leader, for a process that accepts no calls from it. */
    public LeaderFinder(
            RpcTransport transport, String host, int port, Path certificate, Executor blocking) {
        this(transport, host, port, certificate, blocking, RpcTransport::takeNoCall);
    }

    /**
     * Sets the action to run when the leader's incarnation changes. It runs on the event loop and
     * must not block.
     */
    public void onNewLeader(Runnable action) {
        onNewLeader = action;
    }

    /**
     * Returns the leader's last FIND_LEADER reply or, if there is no leader, that of any server. It
     * is empty until the first reply.
     */
    public FindLeaderReply view() {
        return view;
    }

    /** Host of the last server that got calls, as this process reaches it. */
    public String host() {
        return used.host;
    }

    /** A second connection to the leader, for calls that must not wait behind long frames. */
    public RpcCaller side() {
        return (method, body, payload, timeoutMs) ->
                begin(new LeaderCall(method, body, timeoutMs, _ -> {}, true), payload);
    }

    @Override
    public CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        return begin(new LeaderCall(method, body, timeoutMs, _ -> {}, false), payload);
    }

    @Override
    public CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, long timeoutMs, Consumer<RpcReply> onReply) {
        return begin(new LeaderCall(method, body, timeoutMs, onReply, false), List.of());
    }

    @Override
    public String address() {
        return used.toString();
    }

    @Override
    public boolean isConnected() {
        ServerAddress to = route;
        return to != null && to.main.isConnected();
    }

    @Override
    public TransferProgress progress() {
        return () -> used.main.progress().idleNs();
    }

    @Override
    public void close() {
        transport.forget(this);
        var _ = onLoop(this::closeOnLoop);
        stored.awaitWritten();
    }

    private CompletableFuture<RpcReply> begin(LeaderCall call, List<PayloadBuffer> payload) {
        Invariant.check(payload.isEmpty(), "a call to a metadata server has no payload");
        ServerAddress to = route;
        if (to != null) {
            send(call, to);
        } else if (!onLoop(() -> sendOrWait(call))) {
            call.fail(RpcStatus.UNREACHABLE, "the transport is closed");
        }
        return call;
    }

    private void send(LeaderCall call, ServerAddress to) {
        call.send(to, () -> to.equals(used), failure -> onFailure(call, to, failure));
    }

    private void onFailure(LeaderCall call, ServerAddress at, Throwable failure) {
        RpcStatus status = failure instanceof RpcException e ? e.status() : RpcStatus.FAILED;
        if (status == RpcStatus.NOT_LEADER && onLoop(() -> onNotLeader(call, at))) {
            return;
        }
        if (status == RpcStatus.UNREACHABLE && !call.isAside()) {
            var _ = onLoop(() -> onLost(at));
        }
        call.completeExceptionally(failure);
    }

    private boolean onLoop(Runnable action) {
        try {
            loop.execute(action);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    // ---- event loop ----

    /**
     * Sends FIND_LEADER before any call, so that even the shortest command learns the member list.
     */
    private void start() {
        onTick();
        route = isAlone() ? configured : null;
    }

    /** Whether the configured address is the only one. No call can then reach a wrong server. */
    private boolean isAlone() {
        return addresses.size() == 1 && hearsay.isEmpty();
    }

    private void sendOrWait(LeaderCall call) {
        ServerAddress to = route;
        if (closed) {
            call.fail(RpcStatus.UNREACHABLE, "this client is closed");
        } else if (to != null) {
            send(call, to);
        } else {
            waiting.add(call);
        }
    }

    private void onNotLeader(LeaderCall call, ServerAddress at) {
        onLost(at);
        if (at.equals(route)) {
            route = null; // Calls resume with the single server's next reply.
        }
        sendOrWait(call);
    }

    /**
     * Forgets the server as leader but keeps the connection, because a leader may reply NOT_LEADER
     * briefly and then resume.
     */
    private void onLost(ServerAddress server) {
        if (server.equals(choice.leader())) {
            choice.onLost(server);
            onLeaderGone();
        }
    }

    private void onLeaderGone() {
        route = isAlone() ? configured : null;
        addresses.values().forEach(ServerAddress::forgetAnswer);
        scheduleTick(0);
    }

    private void scheduleTick(long delayNs) {
        if (tick != null) {
            tick.cancel(false);
        }
        if (!closed) {
            tick = loop.schedule(this::onTick, delayNs, TimeUnit.NANOSECONDS);
        }
    }

    private void onTick() {
        if (closed) {
            return;
        }
        ServerAddress leader = choice.leader();
        if (leader != null && leader.isBroken()) {
            onLost(leader);
        } else if (leader == null || leader.isUnresponsiveFor(livenessTimeoutNs)) {
            long pauseNs = searchPauseNs(leader);
            scheduleTick(pauseNs);
            maybeUseHearsay();
            List.copyOf(addresses.values()).forEach(each -> each.ask(pauseNs / 2, this::onAnswer));
            endHopelessCalls();
        } else {
            foundNs = System.nanoTime();
            scheduleTick(WATCH_NS);
            watch(leader);
        }
    }

    private void maybeUseHearsay() {
        if (!hearsay.isEmpty() && System.nanoTime() - foundNs > HEARSAY_AFTER_NS) {
            members = members.isEmpty() ? StoredMembers.addresses(hearsay) : members;
            addAddresses(hearsay);
            hearsay.clear();
        }
    }

    /**
     * Returns the delay until the next poll. It backs off while the followers still name the
     * leader, because that leader is merely slow and hundreds of processes must not flood the
     * followers.
     */
    private long searchPauseNs(@Nullable ServerAddress leader) {
        long searchedNs = System.nanoTime() - foundNs;
        long pauseNs = searchedNs < QUICK_NS ? SEARCH_NS : WATCH_NS;
        if (leader == null
                || addresses.values().stream()
                        .noneMatch(each -> !each.equals(leader) && each.names(view.getLeader()))) {
            return pauseNs;
        }
        return pauseNs
                + ThreadLocalRandom.current()
                        .nextLong(Math.clamp(searchedNs / 2, 1, BACKOFF_NS_MAX));
    }

    private void watch(ServerAddress leader) {
        // A server with a local log needs no polling, because it closes its connections before it
        // gets a peer.
        if (!view.getGroup().isEmpty()) {
            leader.ask(POLL_NS, this::onAnswer);
        }
        // A backup belongs to its connection, and no other command comes near the limit.
        if (transport.role() != Role.ADMIN) {
            leader.closeWorn();
        }
        for (ServerAddress each : addresses.values()) {
            if (!each.equals(leader) && each.sinceAskedNs() > IDLE_NS) {
                each.abort("the connection is not needed");
            }
        }
    }

    private void onAnswer(ServerAddress from, @Nullable FindLeaderReply answer) {
        if (closed || !from.equals(addresses.get(from.toString()))) {
            return;
        }
        if (answer != null) {
            hearsay.clear();
        }
        ServerAddress before = choice.leader();
        long last = choice.incarnation();
        if (answer != null && choice.onAnswer(from, answer.getGroup(), answer.getIncarnation())) {
            follow(from, answer, last != 0 && last != choice.incarnation());
        } else if (choice.leader() != null) {
            // The unresponsive leader may be gone, and its successor may be a new member.
            addAddresses(answer == null ? List.of() : answer.getMembersList());
        } else if (before != null) {
            onLeaderGone();
        } else {
            onAnswerWithoutLeader(answer);
        }
    }

    private void onAnswerWithoutLeader(@Nullable FindLeaderReply answer) {
        if (answer != null && answer.getMembersCount() > 0) {
            view = answer;
            if (!answer.getGroup().isEmpty()) {
                members = StoredMembers.addresses(answer.getMembersList());
                addAddresses(members).forEach(each -> each.ask(0, this::onAnswer));
            }
        }
        boolean starts = answer != null && answer.getIncarnation() == 0;
        // Calls to a single server that is down need not wait here, because they fail on their
        // own.
        route = isAlone() && !starts ? configured : null;
        sendWaiting();
    }

    private void follow(ServerAddress leader, FindLeaderReply answer, boolean isNew) {
        view = answer;
        if (!leader.equals(used)) {
            used.abort("another metadata server leads");
            LOG.info("The metadata server {} at {} leads", answer.getLeader(), leader);
        }
        used = leader;
        // A single server's own address is useless to a process that reaches it through another
        // address.
        boolean single = answer.getGroup().isEmpty() && leader.equals(configured);
        members = single ? List.of() : StoredMembers.addresses(answer.getMembersList());
        stored.keep(members);
        dropOtherAddresses();
        addAddresses(members);
        route = leader;
        if (isNew) {
            onNewLeader.run();
        }
        sendWaiting();
    }

    private void dropOtherAddresses() {
        List<String> named = members.stream().map(LeaderFinder::addressOf).toList();
        for (ServerAddress each : List.copyOf(addresses.values())) {
            if (!each.equals(configured)
                    && !each.equals(used)
                    && !named.contains(each.toString())) {
                addresses.remove(each.toString());
                each.main.close();
                each.side.close();
            }
        }
    }

    /** Adds the members' addresses, and returns those that were not known yet. */
    private List<ServerAddress> addAddresses(List<MetadataMember> named) {
        List<ServerAddress> added = new ArrayList<>();
        for (MetadataMember each : StoredMembers.addresses(named)) {
            if (!addresses.containsKey(addressOf(each)) && addresses.size() < ADDRESSES_MAX) {
                added.add(
                        new ServerAddress(
                                transport, loop, each.getHost(), each.getPort(), incoming));
                addresses.put(addressOf(each), added.getLast());
            }
        }
        return added;
    }

    private static String addressOf(MetadataMember member) {
        return Endpoints.of(member.getHost(), member.getPort());
    }

    private void sendWaiting() {
        ServerAddress to = route;
        while (to != null && !waiting.isEmpty()) {
            send(waiting.remove(), to);
        }
    }

    private void endHopelessCalls() {
        if (waiting.isEmpty()) {
            return;
        }
        var roll = new MemberRoll();
        for (MetadataMember each : members) {
            ServerAddress at = addresses.get(addressOf(each));
            boolean answers =
                    addresses.values().stream().anyMatch(any -> any.answersAs(each.getName()));
            roll.add(each.getName(), addressOf(each), answers, at == null ? null : at.failure());
        }
        for (LeaderCall call : List.copyOf(waiting)) {
            boolean late = call.waitedNs() >= MAJORITY_NS;
            RpcException refusal = roll.refusal();
            if (refusal != null && configured.failure() != null) {
                call.completeExceptionally(refusal);
            } else if ((late || call.isOverdue()) && roll.isHopeless() && !mayStillAnswer()) {
                call.completeExceptionally(new RpcException(RpcStatus.NOT_LEADER, roll.toString()));
            } else if (call.isOverdue()) {
                call.completeExceptionally(new RpcException(RpcStatus.DEADLINE, roll.toString()));
            }
        }
        waiting.removeIf(LeaderCall::isDone);
    }

    /**
     * Returns whether an address that is not in the member list is still untried. The stored list
     * may be stale, so all other addresses are tried before a majority is declared missing.
     */
    private boolean mayStillAnswer() {
        List<String> named = members.stream().map(LeaderFinder::addressOf).toList();
        return !hearsay.isEmpty()
                || addresses.values().stream()
                        .anyMatch(each -> each.isUntried() && !named.contains(each.toString()));
    }

    private void closeOnLoop() {
        closed = true;
        scheduleTick(0);
        for (ServerAddress each : addresses.values()) {
            each.main.close();
            each.side.close();
        }
        while (!waiting.isEmpty()) {
            waiting.remove().fail(RpcStatus.UNREACHABLE, "this client is closed");
        }
    }
}
