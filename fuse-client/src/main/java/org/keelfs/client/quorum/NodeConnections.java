package org.keelfs.client.quorum;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.keelfs.base.Endpoints;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.SealPermits;
import org.keelfs.base.ThrottledLog;
import org.keelfs.model.NodeId;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The client's connections to storage nodes, with one {@link NodeLink} for each node that a layout
 * has named. It follows nodes that change their address, and tracks which are slow, unresponsive or
 * removed, so that reads and writes can choose among replicas. Thread-safe; never blocks.
 */
public final class NodeConnections implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NodeConnections.class);

    /**
     * Pause between log lines. Without a majority thousands of operations fail, and their lines
     * would hide the first one.
     */
    private static final long WARN_NS = 1_000_000_000L;

    private final ThrottledLog warnings = new ThrottledLog(System::nanoTime, WARN_NS, LOG::warn);
    private final ThrottledLog degradedReads = new ThrottledLog(LOG::warn);
    private final Set<NodeId> degraded = new java.util.concurrent.ConcurrentSkipListSet<>();
    private final NodeDialer dialer;
    private final Set<NodeId> removed = ConcurrentHashMap.newKeySet();
    private final Set<NodeId> down = ConcurrentHashMap.newKeySet();
    private final QuorumConfig config;
    private final NodeDistances distances;
    private final ReadSources sources;
    private final WriteRelay relay;
    private final MissedWrites missed = new MissedWrites();
    private final SealPermits sealPermits = new SealPermits();
    private final ConcurrentHashMap<NodeId, Dialed> links = new ConcurrentHashMap<>();

    private record Dialed(String name, String host, int port, NodeLink link) {
        boolean isAt(String otherHost, int otherPort) {
            return host.equals(otherHost) && port == otherPort;
        }
    }

    /** For a client that knows neither its host's name nor its rack. */
    public NodeConnections(NodeDialer dialer, QuorumConfig config) {
        this(dialer, config, ClientLocation.UNKNOWN);
    }

    public NodeConnections(NodeDialer dialer, QuorumConfig config, ClientLocation location) {
        this.distances = new NodeDistances(location);
        this.sources = new ReadSources(distances::of, distances::isHdd, config);
        this.dialer = dialer;
        this.config = config;
        this.relay = new WriteRelay(this, config);
    }

    /** Remembers what the metadata server says of a node, which may have a new address. */
    public void learn(Replica replica) {
        var node = new NodeId(replica.getNode());
        learnAddress(node, replica);
        distances.learn(node, replica);
        if (replica.getRemoved()) {
            removed.add(node);
        } else {
            removed.remove(node);
        }
        if (!replica.getAlive()) {
            down.add(node);
            link(node).onTrouble();
        } else {
            down.remove(node);
        }
    }

    private void learnAddress(NodeId node, Replica replica) {
        Dialed known = links.get(node);
        // A revoked node has no port. The transport refuses it until it has a new certificate.
        if (known != null
                && (replica.getPort() == 0 || known.isAt(replica.getHost(), replica.getPort()))) {
            return;
        }
        var next =
                new Dialed(
                        replica.getName(),
                        replica.getHost(),
                        replica.getPort(),
                        new NodeLink(
                                node,
                                replica.getName(),
                                () ->
                                        dialer.connect(
                                                replica.getName(),
                                                replica.getHost(),
                                                replica.getPort()),
                                config,
                                relay::onDelivered));
        if (known == null
                ? links.putIfAbsent(node, next) != null
                : !links.replace(node, known, next)) {
            next.link.close(); // Another layout was first, and its link may be in use.
            learnAddress(node, replica);
        } else if (known != null) {
            LOG.info(
                    "{} moved to {}",
                    name(node),
                    Endpoints.of(replica.getHost(), replica.getPort()));
            known.link.close();
        }
    }

    NodeLink link(NodeId node) {
        Dialed dialed = links.get(node);
        if (dialed == null) {
            throw new FsException(Errno.EIO, "the address of " + node + " is not known");
        }
        return dialed.link;
    }

    /** See {@link ReadSources#order}. */
    List<NodeId> order(List<NodeId> nodes, int turn) {
        return sources.order(nodes, turn, this::isSuspect, System.nanoTime());
    }

    ReadSources sources() {
        return sources;
    }

    SealPermits sealPermits() {
        return sealPermits;
    }

    /**
     * Sheds the backlogs of overloaded nodes, because all writers could otherwise end up waiting
     * for the buffers that a hung node holds. Call it several times a second.
     */
    void shedBacklogs() {
        double slowBelow =
                ServiceRate.slowBelow(
                        links.values().stream().mapToDouble(dialed -> dialed.link.serviceRate()));
        for (var dialed : links.values()) {
            dialed.link.checkOverload(slowBelow);
            dialed.link.shedBacklog();
        }
    }

    /** Bytes that reads have taken from nodes at this distance. */
    public long bytesFrom(Distance distance) {
        return sources.bytesFrom(distance);
    }

    /**
     * Returns whether a slow transfer to or from this node is in progress. Transfers of other nodes
     * are considered too, because TCP may starve this node for many seconds while they saturate the
     * link.
     */
    boolean isTransferring(NodeId node) {
        Dialed dialed = links.get(node);
        return dialed != null
                && (dialed.link.isTransferring()
                        || (!dialed.link.isUnresponsive()
                                && links.values().stream()
                                        .anyMatch(other -> other.link.isTransferring())));
    }

    /** Whether the node has this host's name or one of its addresses. False for an unknown node. */
    boolean isOnThisHost(NodeId node) {
        return distances.isOnThisHost(node);
    }

    /** Returns whether the last call to the node got no reply. */
    boolean isUnresponsive(NodeId node) {
        return links.get(node) instanceof Dialed dialed && dialed.link.isUnresponsive();
    }

    /**
     * Returns whether an unresponsive node may come back, which is false if an administrator has
     * removed it.
     */
    boolean mayReturn(NodeId node) {
        return !removed.contains(node);
    }

    boolean isSuspect(NodeId node) {
        Dialed dialed = links.get(node);
        return dialed == null || dialed.link.isSuspect();
    }

    /** Sends the large writes that go by a relay. */
    public WriteRelay relay() {
        return relay;
    }

    /** The writes that nodes have missed, for the metadata server. */
    public MissedWrites missed() {
        return missed;
    }

    /** Probes the nodes that did not reply to their last request. Call it every few seconds. */
    public void probe() {
        for (NodeId node : missed.toProbe()) {
            Dialed dialed = links.get(node);
            if (dialed != null) {
                var _ = dialed.link.probe().thenAccept(answered -> missed.onProbed(node, answered));
            }
        }
    }

    /** Probes whether a node responds at the address that the metadata server has just named. */
    public CompletableFuture<Boolean> probe(Replica replica) {
        learn(replica);
        return link(new NodeId(replica.getNode())).probe();
    }

    /** Logs a warning about unresponsive nodes, at most one line a second. */
    void warn(String line) {
        warnings.say("unreachable nodes", line);
    }

    /** See {@link FragmentIo#onDegraded}. */
    void onDegraded(long pack, List<NodeId> without) {
        degraded.addAll(without);
        degradedReads.say(
                without,
                "Degraded read of pack %d: the bytes of %s are rebuilt from parity"
                        .formatted(pack, describe(without)));
    }

    /** Why a round has found no majority. */
    String whyNoMajority(List<NodeId> unresponsive) {
        return unresponsive.isEmpty()
                ? "the nodes respond, but too few have a usable replica"
                : "no response from " + describe(unresponsive);
    }

    String degraded() {
        return describe(degraded);
    }

    String away() {
        return describe(
                links.keySet().stream()
                        .filter(node -> down.contains(node) || isUnresponsive(node))
                        .sorted()
                        .toList());
    }

    /** See {@link NodeId#label}. */
    String name(NodeId node) {
        Dialed dialed = links.get(node);
        if (dialed == null) {
            return node.toString();
        }
        long stores = links.values().stream().filter(each -> each.name.equals(dialed.name)).count();
        return node.label(dialed.name, stores > 1);
    }

    /** Nodes with their addresses, for messages. */
    public String describe(Collection<NodeId> nodes) {
        var names = new ArrayList<String>();
        String failure = null;
        for (NodeId node : nodes) {
            Dialed dialed = links.get(node);
            if (failure == null && dialed != null) {
                failure = dialed.link.hiddenFailure();
            }
            names.add(
                    dialed == null
                            ? node.toString()
                            : name(node) + " at " + Endpoints.of(dialed.host, dialed.port));
        }
        return String.join(", ", names) + (failure == null ? "" : " [" + failure + "]");
    }

    @Override
    public void close() {
        links.values().forEach(dialed -> dialed.link.close());
        links.clear();
    }
}
