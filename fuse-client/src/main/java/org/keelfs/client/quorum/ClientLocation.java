package org.keelfs.client.quorum;

import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import org.keelfs.wire.NameHash;
import org.keelfs.wire.proto.MetadataProto.Replica;

/**
 * Where a client runs, which is used to prefer nearby storage nodes.
 *
 * @param hostname the host's name, or empty if it is unknown
 * @param rack the host's rack, or empty to use the rack of the storage nodes on that host
 */
public record ClientLocation(String hostname, String rack) {
    /** An unknown location, from which nearby nodes can be recognized only by their addresses. */
    public static final ClientLocation UNKNOWN = new ClientLocation("", "");

    /**
     * Whether the node has this host's name, or one of its addresses. `cluster join` names a node's
     * host by its address. Asks no name server.
     */
    boolean hosts(Replica node) {
        String address = node.getHost();
        boolean named =
                !hostname.isEmpty()
                        && (node.getHostnameHash() == NameHash.of(hostname)
                                || (address + ".").startsWith(hostname + "."));
        try {
            return named
                    || isLoopback(address)
                    || NetworkInterface.getByInetAddress(InetAddress.ofLiteral(address)) != null;
        } catch (IllegalArgumentException | SocketException _) {
            return false;
        }
    }

    static boolean isLoopback(String address) {
        try {
            return address.equals("localhost")
                    || InetAddress.ofLiteral(address).isLoopbackAddress();
        } catch (IllegalArgumentException _) {
            return false;
        }
    }
}
