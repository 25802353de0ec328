package org.keelfs.register;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.register.FixTransfer.Result;
import org.keelfs.register.RegisterReply.Reason;

/**
 * Seals a chunk, that is, makes its replicas agree on the contents at the start of an epoch
 * (DESIGN, "Registers", and R3). Replicas can differ because a write need not have reached all of
 * them. First, a majority promises to refuse older epochs. Among these replicas, those that were
 * sealed most recently determine the contents, called T. The round then INSTALLs T until a majority
 * is sealed in the epoch.
 *
 * <p>An epoch has a single sealer: never start a second round for the same chunk and epoch.
 * Confined to its chunk's thread or lock.
 */
public class SealRound extends AskingRound<SealOutcome> {
    /* 1. PROMISE to all voters.
     * 2. With a majority Q of promises: E = the greatest s in Q, sources = those in Q with s == E. Where their digests
     *    agree, that digest is T's; else their STAMPS are merged, the greatest timestamp a sector. T is frozen here.
     * 3. Each member is brought to T: at once where its digest is T's, else by a FixTransfer, for which T's map and the
     *    member's own STAMPS are asked. Members that differ are left to catch-up while enough others agree.
     * 4. A majority of members sealed, and all that join: OPEN. A member that joined with nothing would be one more
     *    replica on paper only.
     * A source that promised but falls silent before T is frozen is left out of Q if a majority remains.
     * Any majority is a valid Q. So the round prefers one that agrees, and one replica that lies cannot decide T. */
    private final ChunkGrant grant;
    private final ReplicaSet voters;

    /**
     * Members that have to be sealed in addition to a majority, including all that are not in the
     * current set.
     */
    private final List<NodeId> joining;

    private final @Nullable Hint hint;

    private final RoundTimes times;
    private final TreeMap<NodeId, Peer> peers = new TreeMap<>();
    private final RegisterRequest.Stamps stampsRequest;
    private List<NodeId> sources = List.of();
    private @Nullable Digest digest;
    private @Nullable StampMap contents;
    private boolean impatient;

    private static final class Peer {
        RegisterReply.@Nullable Promised promise;

        /** A tombstone, or a damaged or non-voting copy: no vote. */
        boolean empty;

        boolean unresponsive;
        boolean installed;
        boolean triedWithoutFixes;
        @Nullable StampMap stamps;
        @Nullable FixTransfer transfer;

        boolean isAwaited() {
            return promise == null && !empty && !unresponsive;
        }
    }

    /** A seal that ends when a majority is sealed, and all members that the plan requires. */
    public SealRound(SealPlan plan) {
        this(
                plan,
                plan.grant().set().nodes().stream()
                        .filter(
                                node ->
                                        !plan.voters().contains(node)
                                                || plan.whole().contains(node))
                        .toList());
    }

    SealRound(SealPlan plan, List<NodeId> joining) {
        super(plan.times());
        this.grant = plan.grant();
        this.voters = plan.voters();
        this.joining = joining;
        this.hint = plan.hint();
        this.times = plan.times();
        this.stampsRequest =
                new RegisterRequest.Stamps(grant.chunk(), grant.epoch(), grant.whole());
        voters.nodes().forEach(node -> peers.put(node, new Peer()));
        grant.set().nodes().forEach(node -> peers.putIfAbsent(node, new Peer()));
    }

    @Override
    public void start(long nowNs, RoundEffects<SealOutcome> out) {
        var promise = new RegisterRequest.Promise(grant.chunk(), grant.epoch(), hint);
        voters.nodes().forEach(node -> requests().ask(node, promise, nowNs, out));
    }

    @Override
    public void onReply(
            NodeId from,
            RegisterRequest request,
            RegisterReply reply,
            long nowNs,
            RoundEffects<SealOutcome> out) {
        var peer = peers.get(from);
        if (isFinished() || peer == null) {
            return;
        }
        peer.unresponsive = false;
        for (Peer other : peers.values()) {
            if (other.transfer != null
                    && other.transfer.onReply(from, request, reply, nowNs, out)) {
                advance(nowNs, out);
                return;
            }
        }
        Reason refusal = reply instanceof RegisterReply.Refused(var reason) ? reason : null;
        if (refusal == Reason.NON_VOTING && request instanceof RegisterRequest.Promise) {
            // The replica keeps its sectors. A healer may ask for them, and bring the difference.
            peer.empty |= requests().take(from, request);
            advance(nowNs, out);
        } else if (refusal != null && refusal != Reason.DAMAGED) {
            onFailure(from, request, nowNs, out);
        } else if (requests().take(from, request)) {
            onAwaited(from, reply, out);
            advance(nowNs, out);
        }
    }

    private void onAwaited(NodeId from, RegisterReply reply, RoundEffects<SealOutcome> out) {
        var peer = peer(from);
        switch (reply) {
            // No replica is sealed above its promise.
            case RegisterReply.Promised(long sealed, _)
                    when Long.compareUnsigned(sealed, grant.epoch()) > 0 ->
                    becomeEmpty(from);
            case RegisterReply.Promised promised -> peer.promise = promised;
            case RegisterReply.StampsAnswer(var stamps, _, var there) -> {
                var promise = peer.promise;
                if (promise != null && !promise.digest().equals(there)) {
                    // An INSTALL of another sealer has changed this replica since its promise.
                    lost(out);
                }
                var told = StampMap.of(stamps);
                if (told.digest().equals(there)) {
                    peer.stamps = told;
                } else {
                    becomeEmpty(from);
                }
            }
            case RegisterReply.Stale(long promised) when promised >= grant.epoch() ->
                    finish(new StaleEpoch(promised), out);
            case RegisterReply.Stale(_) -> becomeEmpty(from);
            case RegisterReply.Refused(_) -> becomeEmpty(from);
            default -> {}
        }
    }

    /** Marks the replica as empty, even if it has promised before. */
    private void becomeEmpty(NodeId node) {
        sources = sources.stream().filter(source -> !source.equals(node)).toList();
        var peer = peer(node);
        peer.empty = true;
        peer.promise = null;
        peer.stamps = new StampMap();
    }

    private void advance(long nowNs, RoundEffects<SealOutcome> out) {
        if (!isFinished() && digest == null) {
            decideContents(nowNs, out);
        }
        if (!isFinished() && digest != null) {
            collectResults(out);
        }
        if (!isFinished() && digest != null) {
            installEverywhere(digest, nowNs, out);
        }
        if (!isFinished()
                && digest != null
                && installed().size() >= openingQuorum()
                && (!awaitsJoining() || installed().containsAll(joining))) {
            // With a hint, the promise itself seals a late replica. Nodes get no hint for a
            // change of the set.
            boolean hinted = hint != null && voters.equals(grant.set());
            if (grant.mode() == ChunkGrant.Mode.SHARED
                    || (grant.mode() == ChunkGrant.Mode.READ && !hinted)) {
                installAtLateReplicas(digest, out);
            }
            finish(new SealOutcome.Sealed(grant.epoch(), installed(), digest), out);
        }
    }

    /**
     * Seals replicas that are merely late. Neither readers nor the hosts of a shared device catch a
     * replica up (R8), so a late replica would have no vote until the metadata server allocates
     * another epoch, and a copy could not begin with its sectors. The round does not wait for the
     * reply, because a replica with other contents refuses this INSTALL.
     */
    private void installAtLateReplicas(Digest wanted, RoundEffects<SealOutcome> out) {
        var install = new RegisterRequest.Install(grant.chunk(), grant.epoch(), List.of(), wanted);
        for (NodeId node : grant.set().nodes()) {
            var peer = peer(node);
            if (peer.promise == null && !peer.empty && !peer.triedWithoutFixes) {
                out.send(node, install);
            }
        }
    }

    /** Members that must be sealed before the chunk is OPEN: a majority. */
    protected int openingQuorum() {
        return grant.set().majority();
    }

    /** Whether the members that join must have the chunk before it is OPEN. */
    protected boolean awaitsJoining() {
        return true;
    }

    /** Whether the round ends when another round has sealed a replica in this epoch (R3). */
    protected boolean sealedByAnother() {
        return true;
    }

    private void lost(RoundEffects<SealOutcome> out) {
        if (sealedByAnother()) {
            finish(new SealOutcome.SealedByAnother(), out);
        }
    }

    /** Step 2: determines the contents T from the promises. */
    private void decideContents(long nowNs, RoundEffects<SealOutcome> out) {
        var quorum = quorum();
        if (!suffices(quorum)) {
            return;
        }
        long greatest = quorum.stream().mapToLong(this::sealedOf).max().orElseThrow();
        if (greatest != grant.epoch()
                && quorum.stream().map(this::digestOf).distinct().count() > 1) {
            var witnesses = witnesses(quorum);
            if (witnesses == null) {
                return;
            }
            if (!witnesses.isEmpty()) {
                sources = witnesses;
                digest = digestOf(witnesses.getFirst());
                return;
            }
        }
        var last = quorum.stream().filter(node -> sealedOf(node) == greatest).toList();
        if (last.stream().map(this::digestOf).distinct().count() == 1) {
            sources = last;
            digest = digestOf(last.getFirst());
            boolean foreign =
                    greatest == grant.epoch() && (hint == null || !hint.digest().equals(digest));
            if (foreign) {
                lost(out);
            }
            return;
        }
        if (greatest == grant.epoch() && sealedByAnother()) {
            lost(out);
            return;
        }
        last.forEach(node -> askStamps(node, nowNs, out));
        if (last.stream().allMatch(node -> peer(node).stamps != null)) {
            sources = last;
            contents = merge(last);
            digest = contents.digest();
        }
    }

    /**
     * Among replicas that differ, returns those that are provably right: a majority that agrees, or
     * else those with the digest of the hint. Returns null while another promise may still arrive.
     */
    private @Nullable List<NodeId> witnesses(List<NodeId> quorum) {
        for (NodeId node : quorum) {
            var agreeing = having(digestOf(node), quorum);
            // Agreement among empty replicas proves nothing.
            if (suffices(agreeing) && !digestOf(node).equals(Digest.EMPTY)) {
                return agreeing;
            }
        }
        if (voters.nodes().stream().map(this::peer).anyMatch(Peer::isAwaited)) {
            return null;
        }
        return hint == null ? List.of() : having(hint.digest(), quorum);
    }

    private List<NodeId> having(Digest wanted, List<NodeId> nodes) {
        return nodes.stream().filter(node -> digestOf(node).equals(wanted)).toList();
    }

    /** Whether these promises settle what the chunk contains. */
    protected boolean suffices(List<NodeId> promised) {
        return promised.size() >= voters.majority();
    }

    /** Returns the replicas that promised. Unresponsive ones are left out if a majority remains. */
    private List<NodeId> quorum() {
        var promised = new ArrayList<NodeId>();
        var speaking = new ArrayList<NodeId>();
        for (NodeId node : voters.nodes()) {
            if (peer(node).promise != null) {
                promised.add(node);
                if (!peer(node).unresponsive) {
                    speaking.add(node);
                }
            }
        }
        return suffices(speaking) ? speaking : promised;
    }

    private StampMap merge(List<NodeId> nodes) {
        var merged = new StampMap();
        for (NodeId node : nodes) {
            for (StampRun stamp : stampsOf(node).runs()) {
                merged.putGreater(stamp.run(), stamp.timestamp(), stamp.hole());
            }
        }
        return merged;
    }

    private void collectResults(RoundEffects<SealOutcome> out) {
        for (NodeId node : joining) {
            if (peer(node).transfer instanceof FixTransfer transfer && transfer.isTargetFull()) {
                // Applications are waiting for this seal, and can do without the node.
                finish(new QuorumLost(List.of(node)), out);
            }
        }
        for (Peer peer : peers.values()) {
            var result = peer.transfer == null ? null : peer.transfer.result();
            if (result == null || peer.installed) {
                continue;
            }
            switch (result) {
                case Result.Applied(_) -> peer.installed = true;
                case Result.Have(long sealed, var there) -> onHave(peer, sealed, there, out);
                case Result.Mismatch() -> {
                    peer.transfer = null;
                    peer.stamps = null;
                    // The staged fixes are dropped. Ask for STAMPS again, even of a source.
                }
                case Result.NoSource() -> {}
                case Result.Stale(long promised) -> finish(new StaleEpoch(promised), out);
            }
        }
    }

    private void onHave(Peer peer, long sealed, Digest there, RoundEffects<SealOutcome> out) {
        if (sealed > grant.epoch()) {
            finish(new StaleEpoch(sealed), out);
        } else if (there.equals(digest)) {
            peer.installed = true;
        } else {
            peer.installed = true; // matters only if lost() does not end the round
            lost(out);
        }
    }

    /** Step 3: brings the members to the contents T. */
    private void installEverywhere(Digest wanted, long nowNs, RoundEffects<SealOutcome> out) {
        // A replica whose promise was late can stand in for a source that has fallen silent.
        for (NodeId node : having(wanted, quorum())) {
            addSource(node);
        }
        int equal = 0;
        for (NodeId node : grant.set().nodes()) {
            var peer = peer(node);
            var promise = peer.promise;
            if (promise != null && promise.digest().equals(wanted)) {
                equal++;
                if (promise.sealed() == grant.epoch()) {
                    peer.installed = true;
                } else if (peer.transfer == null) {
                    begin(
                            peer,
                            FixTransfer.nothing(grant.chunk(), grant.epoch(), node, wanted, times),
                            nowNs,
                            out);
                }
            }
        }
        if (equal < grant.set().majority() || impatient) {
            grant.set().nodes().forEach(node -> maybeFix(node, nowNs, out));
        } else {
            joining.forEach(node -> maybeFix(node, nowNs, out));
        }
    }

    private void addSource(NodeId node) {
        sources = Stream.concat(sources.stream(), Stream.of(node)).distinct().toList();
        for (Peer peer : peers.values()) {
            if (peer.transfer != null && contents != null) {
                peer.transfer.offer(new FixTransfer.Source(node, contents));
            }
        }
    }

    private void maybeFix(NodeId node, long nowNs, RoundEffects<SealOutcome> out) {
        var peer = peer(node);
        boolean unheard = peer.promise == null && !peer.empty && voters.contains(node);
        if (peer.transfer != null || peer.installed || unheard) {
            return;
        }
        if (!peer.triedWithoutFixes
                && !voters.contains(node)
                && hint != null
                && hint.digest().equals(digest)) {
            // The chunk is at rest, so the copy of a joining node is most likely complete. A node
            // with other contents refuses this INSTALL.
            peer.triedWithoutFixes = true;
            begin(
                    peer,
                    FixTransfer.nothing(grant.chunk(), grant.epoch(), node, hint.digest(), times),
                    nowNs,
                    out);
            return;
        }
        learnContents(nowNs, out);
        if (peer.stamps == null) {
            askStamps(node, nowNs, out);
        }
        if (contents != null && peer.stamps != null) {
            var from = new ArrayList<FixTransfer.Source>();
            for (NodeId source : sources) {
                var stamps = peer(source).stamps;
                if (stamps != null) {
                    from.add(new FixTransfer.Source(source, stamps));
                } else if (sourcesMatchDigest()) {
                    from.add(new FixTransfer.Source(source, contents));
                }
            }
            begin(
                    peer,
                    FixTransfer.exactly(grant, node, peer.stamps, contents, from, times),
                    nowNs,
                    out);
        }
    }

    /** Whether all sources have the digest of T. */
    private boolean sourcesMatchDigest() {
        return sources.stream().allMatch(node -> digestOf(node).equals(digest));
    }

    /** Gets the timestamps of T from any source, when only the digest of T is known. */
    private void learnContents(long nowNs, RoundEffects<SealOutcome> out) {
        for (NodeId source : sources) {
            if (contents == null && peer(source).stamps != null) {
                contents = peer(source).stamps;
            }
        }
        if (contents == null) {
            sources.forEach(source -> askStamps(source, nowNs, out));
        }
    }

    private void begin(Peer peer, FixTransfer transfer, long nowNs, RoundEffects<SealOutcome> out) {
        peer.transfer = transfer;
        transfer.start(nowNs, out);
    }

    private void askStamps(NodeId node, long nowNs, RoundEffects<SealOutcome> out) {
        if (peer(node).stamps == null && !requests().waitsFor(node)) {
            requests().ask(node, stampsRequest, nowNs, out);
        }
    }

    @Override
    public void onFailure(
            NodeId from, RegisterRequest request, long nowNs, RoundEffects<SealOutcome> out) {
        for (Peer peer : peers.values()) {
            if (peer.transfer != null && peer.transfer.onFailure(from, request, nowNs)) {
                return;
            }
        }
        super.onFailure(from, request, nowNs, out);
    }

    @Override
    protected void onUnresponsive(List<NodeId> nodes, long nowNs, RoundEffects<SealOutcome> out) {
        nodes.forEach(node -> peer(node).unresponsive = true);
        for (Peer peer : peers.values()) {
            if (peer.transfer != null && peer.transfer.nextDeadlineNs() <= nowNs) {
                peer.transfer.onTick(nowNs, out);
                impatient = true;
            }
        }
        advance(nowNs, out);
    }

    @Override
    protected SealOutcome timedOut(List<NodeId> unresponsive) {
        var nodes = new TreeSet<NodeId>(unresponsive);
        if (digest == null) {
            voters.nodes().stream().filter(node -> peer(node).empty).forEach(nodes::add);
        }
        for (Peer peer : peers.values()) {
            if (peer.transfer != null) {
                nodes.addAll(peer.transfer.unresponsive());
            }
        }
        return new QuorumLost(List.copyOf(nodes));
    }

    @Override
    public long nextDeadlineNs() {
        long next = super.nextDeadlineNs();
        for (Peer peer : peers.values()) {
            if (peer.transfer != null && !isFinished()) {
                next = Math.min(next, peer.transfer.nextDeadlineNs());
            }
        }
        return next;
    }

    private List<NodeId> installed() {
        return grant.set().nodes().stream().filter(node -> peer(node).installed).toList();
    }

    private Peer peer(NodeId node) {
        var peer = peers.get(node);
        Invariant.check(peer != null, "%s takes part in %s", node, grant);
        return peer;
    }

    /**
     * Returns the last epoch in which a node that has promised was sealed, or 0 if it never was.
     */
    final long sealedOf(NodeId node) {
        var promise = peer(node).promise;
        Invariant.check(promise != null, "%s promised", node);
        return promise.sealed();
    }

    private Digest digestOf(NodeId node) {
        var promise = peer(node).promise;
        Invariant.check(promise != null, "%s promised", node);
        return promise.digest();
    }

    private StampMap stampsOf(NodeId node) {
        var stamps = peer(node).stamps;
        Invariant.check(stamps != null, "%s sent its timestamps", node);
        return stamps;
    }

    @Override
    public void invariants() {
        Invariant.check(
                contents == null || contents.digest().equals(digest), "T is frozen in %s", grant);
        Invariant.check(
                isFinished() || installed().isEmpty() || digest != null,
                "nothing is installed before T");
    }
}
