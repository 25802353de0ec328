package org.keelfs.rpc;

import java.net.InetSocketAddress;

/** A port that accepts connections. */
public interface RpcServer extends AutoCloseable {
    /** The address that it listens on, with the real port when 0 was asked for. */
    InetSocketAddress address();

    /** Ends the present connections. The port goes on. */
    void disconnect();

    /**
     * Accepts no more connections and ends the present ones. The port is free when this returns.
     */
    @Override
    void close();
}
