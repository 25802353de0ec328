package org.keelfs.metadata;

import java.io.IOException;
import java.util.List;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcServer;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Runs the log of a metadata server, and a {@link ServerTerm} while the server leads. Thread-safe.
 */
final class Leadership implements MetadataGroup, RpcHandler, AutoCloseable {
    private final MetadataConfig config;
    private final LocalLog local;
    private final ServerTerm term;
    private volatile int port;

    Leadership(ServerParts parts) throws IOException {
        this.config = parts.config();
        this.port = config.port();
        StartNote.requireMounted(config);
        local =
                LocalLog.open(
                        StartNote.database(config),
                        config.storeBudget(),
                        ServerTerm::committer,
                        parts.onFatal());
        try {
            term = new ServerTerm(parts, local, this);
        } catch (IOException | RuntimeException e) {
            local.close();
            throw e;
        }
    }

    /** The port is open. */
    void onListening(RpcServer server) {
        port = server.address().getPort();
    }

    /** Runs a task behind those that the services have to do. */
    void whenIdle(Runnable task) {
        term.execute(task);
    }

    private MetadataMember self() {
        return MetadataMember.newBuilder()
                .setName(config.name())
                .setHost(config.host())
                .setPort(port)
                .setRaftPort(config.raftPort())
                .setJoinPort(config.joinPort())
                .setDashboardPort(Math.max(0, config.dashboardPort()))
                .build();
    }

    @Override
    public FindLeaderReply view() {
        return FindLeaderReply.newBuilder()
                .addMembers(self())
                .setLeader(config.name())
                .setIncarnation(term == null ? 0 : term.incarnation())
                .build();
    }

    @Override
    public List<MemberStatus> status() {
        return List.of(MemberStatus.newBuilder().setMember(self()).setLeader(true).build());
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        if (rpc.method() == RpcMethod.FIND_LEADER) {
            rpc.reply(view());
        } else {
            term.onRequest(rpc);
        }
    }

    @Override
    public void close() {
        term.close();
        local.close();
    }
}
