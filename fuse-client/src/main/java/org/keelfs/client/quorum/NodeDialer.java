package org.keelfs.client.quorum;

import org.keelfs.rpc.RpcClient;

/** Makes connections to storage nodes. */
@FunctionalInterface
public interface NodeDialer {
    /**
     * Connects with the first call. Never blocks. The node has to show a certificate of this name.
     */
    RpcClient connect(String name, String host, int port);
}
