package org.keelfs.metadata;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.keelfs.base.Futures;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.FindLeaderRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * Finds out whether a restore has replaced this server's group. Two servers that were down during
 * the restore are still a majority, and would serve a second namespace. The restored server has
 * revoked them, whereas no group revokes a member. So one refusal by another server is proof.
 */
final class ReplacedGroup {
    /** How long a server that does not respond delays the start of this one. */
    private static final long ASK_MS = 2_000;

    private ReplacedGroup() {}

    /** Asks the others. Fails with {@link RpcStatus#REFUSED} if one has revoked this server. */
    static CompletableFuture<?> check(ServerParts parts, List<MetadataMember> members) {
        return Futures.all(
                members.stream()
                        .filter(member -> !member.getName().equals(parts.config().name()))
                        .map(member -> ask(parts, member))
                        .toList());
    }

    private static CompletableFuture<Boolean> ask(ServerParts parts, MetadataMember other) {
        RpcClient client =
                parts.transport().connect(other.getHost(), other.getPort(), Role.METADATA, 1);
        return client.call(Rpcs.FIND_LEADER, FindLeaderRequest.getDefaultInstance(), ASK_MS)
                .handle(
                        (_, failure) -> {
                            client.close();
                            if (failure != null
                                    && Futures.cause(failure) instanceof RpcException e
                                    && e.isRevocation()) {
                                throw refusal(parts.config(), other);
                            }
                            return true;
                        });
    }

    private static RpcException refusal(MetadataConfig config, MetadataMember other) {
        return new RpcException(
                RpcStatus.REFUSED,
                "the metadata server at %s:%d has revoked %s, as a restore does with all former servers. To use this host again, remove its configuration of %s and join with a new invitation"
                        .formatted(other.getHost(), other.getPort(), config.name(), config.name()));
    }
}
