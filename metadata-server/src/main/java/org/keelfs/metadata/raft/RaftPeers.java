package org.keelfs.metadata.raft;

import org.apache.ratis.protocol.RaftPeer;
import org.keelfs.base.Endpoints;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Converts between members and Ratis' peers. Raft's configuration is the only list of members, so
 * the four addresses of a peer carry the four ports of a member.
 */
final class RaftPeers {
    private RaftPeers() {}

    static RaftPeer peer(String id, MetadataMember member) {
        String host = member.getHost();
        return RaftPeer.newBuilder()
                .setId(id)
                .setAddress(Endpoints.of(host, member.getRaftPort()))
                .setClientAddress(Endpoints.of(host, member.getPort()))
                .setAdminAddress(Endpoints.of(host, member.getJoinPort()))
                .setDataStreamAddress(Endpoints.of(host, member.getDashboardPort()))
                .build();
    }

    static MetadataMember member(RaftPeer peer) {
        String address = peer.getAddress();
        return MetadataMember.newBuilder()
                .setName(name(peer))
                .setHost(address.substring(0, address.lastIndexOf(':')).replaceAll("[\\[\\]]", ""))
                .setRaftPort(port(address))
                .setPort(port(peer.getClientAddress()))
                .setJoinPort(port(peer.getAdminAddress()))
                .setDashboardPort(port(peer.getDataStreamAddress()))
                .build();
    }

    static String name(RaftPeer peer) {
        return MemberFile.nameOf(peer.getId().toString());
    }

    private static int port(String address) {
        return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
    }
}
