package org.keelfs.rpc;

/**
 * Handles received calls. It runs on the connection's event loop, so it must either reply without
 * blocking or pass the call to another thread. A thrown exception becomes the reply: an {@link
 * RpcException} with its own status, and any other exception as FAILED, with a log line.
 */
@FunctionalInterface
public interface RpcHandler {
    void onRequest(RpcRequest request);
}
