package org.keelfs.schema;

/**
 * An invitation for one host.
 *
 * @param id SHA-256 of the proof; a reader of the rows cannot join with it
 * @param request the encoded InviteRequest, without the proof
 * @param inviter name in the certificate of the administrator
 * @param inviterIssuedMs time of issue of that certificate
 * @param expiresMs milliseconds since 1970
 * @param usedBy SHA-256 of the JoinRequest that has used the invitation; empty: it is open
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
    /** Whether a host can still use the invitation, if its time is not over. */
    public boolean isOpen() {
        return usedBy.length == 0;
    }
}
