package org.keelfs.rpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/**
 * The other end of one connection. This object lives as long as the connection. Compare with {@code
 * ==}.
 */
public interface RpcPeer extends RpcCaller {
    /** Role in its certificate. */
    Role role();

    /** Subject common name in its certificate. */
    String commonName();

    /** The holder of the certificate. */
    PeerIdentity identity();

    /** {@link PeerIdentity#subject} as bytes. Sessions and capabilities are bound to it. */
    ByteString subject();

    /**
     * Sends a one-way request, in order with all other messages. Never blocks. The request is
     * dropped if the connection is closed or too much unread data is queued for the peer.
     */
    <Q extends Message> void tell(Rpc<Q, ?> method, Q body);

    /** Address for logs. */
    String address();

    /** Runs the action once when the connection ends, or now if it has ended. On an event loop. */
    void onClose(Runnable action);
}
