package org.keelfs.client.quorum;

import org.keelfs.rpc.RpcClient;

/** Makes connections to storage nodes. */
@FunctionalInterface
public interface NodeDialer {
    /**
     * Returns a client that connects at its first call. Never blocks. The node must present a
     * certificate with this name.
     */
    RpcClient connect(String name, String host, int port);
}
