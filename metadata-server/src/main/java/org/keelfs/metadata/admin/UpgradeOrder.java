package org.keelfs.metadata.admin;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.keelfs.base.Release;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.UpgradeTurnReply;
import org.keelfs.wire.proto.MetadataProto.UpgradeTurnRequest;

/**
 * Tells a running process whether it may be replaced by a newer release, which would refuse older
 * servers (docs/design/releases.md). Storage nodes follow the metadata servers one at a time, in
 * the order of their numbers, and clients follow all nodes. Confined to the service's executor.
 */
public record UpgradeOrder(ServiceContext context, NodeTable nodes, MetadataGroup group) {
    /** As long as a node's unit may take to start. A node that stays down holds up nobody. */
    private static final long RESTART_MS = 15 * 60_000;

    /** Registers the call that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.UPGRADE_TURN, this::answer);
    }

    private void answer(RpcRequest rpc, UpgradeTurnRequest request) {
        String release = request.getRelease();
        String line =
                olderMember(release)
                        .or(() -> olderNode(rpc, release))
                        .map(older -> "%s, %s %s".formatted(older, Release.UPGRADE_FIRST, release))
                        .orElse("");
        rpc.reply(UpgradeTurnReply.newBuilder().setWaitsFor(line).build());
    }

    /** A member that is down counts too, because it could return and lead. */
    private Optional<String> olderMember(String release) {
        boolean hasSwitched = context.log().read(MetadataFormat::isNewest);
        for (MemberStatus member : group.status()) {
            String name = "metadata server " + member.getMember().getName();
            if (Release.isOlder(member.getRelease(), release)) {
                return Optional.of(name + " runs release " + member.getRelease());
            }
            if (member.getRelease().isEmpty() && !hasSwitched) {
                return Optional.of(name + " is down");
            }
        }
        return Optional.empty();
    }

    private Optional<String> olderNode(RpcRequest rpc, String release) {
        long nowNs = context.clock().nanoTime();
        String caller = rpc.role() == Role.NODE ? rpc.peer().commonName() : "";
        List<NodeTable.Node> ahead =
                nodes.all().stream()
                        .filter(node -> !node.row().gone())
                        .sorted(Comparator.comparingInt(node -> node.row().id().value()))
                        .takeWhile(node -> !node.row().name().equals(caller))
                        .filter(node -> nodes.unresponsiveMs(node.row().id(), nowNs) < RESTART_MS)
                        .toList();
        if (nodes.expectsReports(nowNs)
                || ahead.stream()
                        .anyMatch(
                                node ->
                                        node.report().release().isEmpty()
                                                && nodes.isAlive(node.row().id(), nowNs))) {
            throw new RpcException(
                    RpcStatus.BUSY, "storage nodes have yet to report their release");
        }
        return ahead.stream()
                .filter(node -> Release.isOlder(node.report().release(), release))
                .findFirst()
                .map(
                        node ->
                                "storage node %s runs release %s"
                                        .formatted(node.row().name(), node.report().release()));
    }
}
