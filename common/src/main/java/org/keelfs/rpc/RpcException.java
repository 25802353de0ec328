package org.keelfs.rpc;

/**
 * Reports that a call ended with a status other than OK. It has no stack trace, because the message
 * names the peer and the problem.
 */
public final class RpcException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final RpcStatus status;

    public RpcException(RpcStatus status, String message) {
        super(message, null, false, false);
        this.status = status;
    }

    public RpcStatus status() {
        return status;
    }

    /**
     * Whether the peer has refused a TCP connection because the caller's certificate is revoked.
     */
    public boolean isRevocation() {
        return status == RpcStatus.REFUSED
                && String.valueOf(getMessage())
                        .contains(Handshake.PEER_REFUSES + Revocations.REASON);
    }
}
