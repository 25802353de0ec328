package org.keelfs.metadata.monitor;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.Set;
import java.util.function.Predicate;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/**
 * Tokens with which Prometheus reads the metrics: {@code NAME~TIME~MAC}. Name and time are those of
 * an administrator's certificate. The server stores only the key of the MAC. Stateless.
 *
 * @param key a secret text
 * @param revoked whether the certificate of this holder is revoked
 */
record MetricsTokens(String key, Predicate<PeerIdentity> revoked) {
    private static final String ALGORITHM = "HmacSHA256";
    private static final char SEPARATOR = '~';

    /**
     * The token of an administrator. It is valid until the administrator's certificate is revoked.
     */
    String of(PeerIdentity user) {
        return signed(user.commonName() + SEPARATOR + user.issuedMs());
    }

    boolean isGood(String token) {
        String holder = token.substring(0, Math.max(0, token.lastIndexOf(SEPARATOR)));
        if (!DashboardLogins.equal(token, signed(holder))) {
            return false;
        }
        int end = holder.lastIndexOf(SEPARATOR);
        long issuedMs = Long.parseLong(holder.substring(end + 1));
        return !revoked.test(
                new PeerIdentity(Role.ADMIN, holder.substring(0, end), "", issuedMs, Set.of()));
    }

    private String signed(String holder) {
        try {
            Mac mac = Mac.getInstance(ALGORITHM);
            mac.init(new SecretKeySpec(key.getBytes(StandardCharsets.UTF_8), ALGORITHM));
            byte[] code = mac.doFinal(holder.getBytes(StandardCharsets.UTF_8));
            return holder
                    + SEPARATOR
                    + Base64.getUrlEncoder().withoutPadding().encodeToString(code);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("every JDK has " + ALGORITHM, e);
        }
    }
}
