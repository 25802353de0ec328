package org.keelfs.client.quorum;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.wire.NameHash;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells how far each storage node is from this client. Thread-safe; never blocks. */
final class NodeDistances {
    private static final Logger LOG = LoggerFactory.getLogger(NodeDistances.class);
    private final ClientLocation client;
    private final ConcurrentHashMap<NodeId, Located> nodes = new ConcurrentHashMap<>();

    /**
     * The configured rack, or else the racks of the nodes on this host. A local cluster has
     * several.
     */
    private volatile Set<Integer> ownRacks;

    private record Located(
            String address,
            int hostname,
            int rack,
            boolean onThisHost,
            boolean loopback,
            int diskClass) {
        boolean matches(Replica replica) {
            return address.equals(replica.getHost())
                    && hostname == replica.getHostnameHash()
                    && rack == replica.getRackHash()
                    && diskClass == replica.getDiskClassValue();
        }
    }

    NodeDistances(ClientLocation client) {
        this.client = client;
        this.ownRacks = client.rack().isEmpty() ? Set.of() : Set.of(NameHash.of(client.rack()));
    }

    /** Remembers where a node is. The node may have moved. */
    void learn(NodeId node, Replica replica) {
        Located known = nodes.get(node);
        if (known == null || !known.matches(replica)) {
            String address = replica.getHost();
            nodes.put(
                    node,
                    new Located(
                            address,
                            replica.getHostnameHash(),
                            replica.getRackHash(),
                            client.hosts(replica),
                            ClientLocation.isLoopback(address),
                            replica.getDiskClassValue()));
            if (client.rack().isEmpty()) {
                findOwnRacks(replica.getName());
            }
        }
    }

    private synchronized void findOwnRacks(String learned) {
        Set<Integer> racks =
                nodes.values().stream()
                        .filter(node -> node.onThisHost && node.rack != NameHash.NONE)
                        .map(Located::rack)
                        .collect(Collectors.toUnmodifiableSet());
        if (ownRacks.isEmpty() && !racks.isEmpty()) {
            LOG.info("Reads prefer the nodes of this host, such as {}, then their rack", learned);
        }
        ownRacks = racks;
    }

    boolean isHdd(NodeId node) {
        return nodes.get(node) instanceof Located located
                && located.diskClass == DiskClass.HDD.ordinal();
    }

    boolean isOnThisHost(NodeId node) {
        return nodes.get(node) instanceof Located located && located.onThisHost;
    }

    Distance of(NodeId node) {
        Located located = nodes.get(node);
        if (located == null) {
            return Distance.OTHER;
        }
        if (ownRacks.contains(located.rack)) {
            return located.onThisHost ? Distance.HOST : Distance.RACK;
        }
        // The nodes of a local cluster stand for hosts in several racks.
        return located.onThisHost && !located.loopback ? Distance.HOST : Distance.OTHER;
    }
}
