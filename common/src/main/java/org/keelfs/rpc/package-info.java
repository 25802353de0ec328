/**
 * Remote procedure calls between the processes of Keelfs, over Netty with TCP or QUIC and mutual
 * TLS. The package provides connection pools, deadlines, back-pressure and reconnection.
 *
 * <p>{@link Rpcs} declares every call. A process has an {@link RpcTransport}, which creates an
 * {@link RpcServer} to accept connections and an {@link RpcClient} to call a peer. Each connection
 * starts with a {@code Handshake} and is then run by a {@code Link}, over which both sides can make
 * calls. A received call is checked against the port's {@link RpcAccessPolicy} and passed to an
 * {@link RpcHandler}. {@link LeaderFinder} is the client for the metadata servers, and follows
 * their leader.
 */
@NullMarked
package org.keelfs.rpc;

import org.jspecify.annotations.NullMarked;
