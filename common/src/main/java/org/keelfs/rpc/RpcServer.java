package org.keelfs.rpc;

import java.net.InetSocketAddress;

/** A port that accepts connections. */
public interface RpcServer extends AutoCloseable {
    /** The address that it listens on, with the real port when 0 was asked for. */
    InetSocketAddress address();

    /** Closes the current connections, but keeps accepting new ones. */
    void disconnect();

    /**
     * Stops accepting connections and closes the current ones. The port is free when this returns.
     */
    @Override
    void close();
}
