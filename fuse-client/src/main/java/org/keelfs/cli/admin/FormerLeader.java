package org.keelfs.cli.admin;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.rpc.RpcConfig;
import org.keelfs.rpc.RpcTransport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.FindLeaderRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Prevents a restore while the cluster is still working. Otherwise, at the next failover the nodes
 * and mounts would switch to the restored server, and the nodes would permanently refuse the other
 * servers.
 */
final class FormerLeader {
    private static final long ANSWER_MS = 5_000;

    private FormerLeader() {}

    /**
     * Throws if one of these servers reports a leader. A server that does not respond is treated as
     * reporting none.
     */
    static void requireNone(TlsIdentity caller, Collection<MetadataMember> servers)
            throws IOException {
        try (var transport = new RpcTransport(caller, RpcConfig.DEFAULT)) {
            List<CompletableFuture<String>> answers = new ArrayList<>();
            for (MetadataMember each : servers) {
                answers.add(
                        transport
                                .connect(each.getHost(), each.getPort(), Role.METADATA, 1)
                                .call(
                                        Rpcs.FIND_LEADER,
                                        FindLeaderRequest.getDefaultInstance(),
                                        ANSWER_MS)
                                .thenApply(FindLeaderReply::getLeader)
                                .exceptionally(_ -> ""));
            }
            for (CompletableFuture<String> answer : answers) {
                String leader = answer.join();
                if (!leader.isEmpty()) {
                    throw new CliException(
                            ExitCode.IN_USE,
                            "the cluster works, and %s leads it. A lost server needs no restore: remove it, and add a new one. To go back to this copy, first stop all metadata servers"
                                    .formatted(leader));
                }
            }
        }
    }
}
