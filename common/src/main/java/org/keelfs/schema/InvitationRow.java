package org.keelfs.schema;

/**
 * An invitation with which one host can join the cluster.
 *
 * @param id SHA-256 of the proof, so that someone who reads the rows cannot join with it
 * @param request the encoded InviteRequest, without the proof
 * @param inviter name in the certificate of the administrator
 * @param inviterIssuedMs time of issue of that certificate
 * @param expiresMs milliseconds since 1970
 * @param usedBy SHA-256 of the JoinRequest that used the invitation; empty if it is unused
 * @param reply the encoded JoinReply to that request, without secrets
 */
public record InvitationRow(
        byte[] id,
        byte[] request,
        String inviter,
        long inviterIssuedMs,
        long expiresMs,
        byte[] usedBy,
        byte[] reply) {
    /**
     * Returns whether the invitation is still unused. This does not check whether it has expired.
     */
    public boolean isOpen() {
        return usedBy.length == 0;
    }
}
