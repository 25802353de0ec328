package org.keelfs.metadata.monitor;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.security.tls.PeerIdentity;

/**
 * Manages the logins of the dashboard. An administrator gets a link with a single-use token, which
 * is exchanged for a cookie. A restart or a failover invalidates all logins, and revoking a
 * certificate invalidates those of its holder. Thread-safe.
 */
final class DashboardLogins {
    private static final long TOKEN_NS = TimeUnit.MINUTES.toNanos(10);
    private static final long LOGIN_NS = TimeUnit.HOURS.toNanos(12);
    private static final int SECRET_BYTES = 32;

    /** Maximum number of tokens, and of logins. One more displaces the oldest. */
    private static final int GRANTS_MAX = 1_000;

    private record Grant(PeerIdentity user, long untilNs, String pageKey) {}

    private final Predicate<PeerIdentity> revoked;
    private final Map<String, Grant> tokens = BoundedMap.fifo(GRANTS_MAX);
    private final Map<String, Grant> logins = BoundedMap.fifo(GRANTS_MAX);

    /**
     * @param revoked whether the certificate of this holder is revoked
     */
    DashboardLogins(Predicate<PeerIdentity> revoked) {
        this.revoked = revoked;
    }

    /** A token for one login within ten minutes. */
    synchronized String invite(PeerIdentity user) {
        return add(tokens, user, TOKEN_NS);
    }

    /** Returns the value of the cookie, or null for a wrong, used or expired token. */
    synchronized @Nullable String login(String token) {
        Grant grant = find(tokens, token);
        tokens.remove(token);
        return grant == null ? null : add(logins, grant.user, LOGIN_NS);
    }

    /** The user of a cookie, or null. */
    synchronized @Nullable String userOf(String cookie) {
        Grant grant = find(logins, cookie);
        return grant == null ? null : grant.user.commonName();
    }

    /**
     * The second secret of a login, or null. It is needed because a browser sends a cookie to every
     * port of a host, whereas sessionStorage is private to one origin.
     */
    synchronized @Nullable String pageKeyOf(String cookie) {
        Grant grant = find(logins, cookie);
        return grant == null ? null : grant.pageKey;
    }

    private String add(Map<String, Grant> grants, PeerIdentity user, long ns) {
        long nowNs = System.nanoTime();
        grants.values().removeIf(grant -> nowNs - grant.untilNs >= 0);
        String secret = secret();
        grants.put(secret, new Grant(user, nowNs + ns, secret()));
        return secret;
    }

    /** A random text that nobody can guess. */
    static String secret() {
        var bytes = new byte[SECRET_BYTES];
        new SecureRandom().nextBytes(bytes);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }

    private @Nullable Grant find(Map<String, Grant> grants, String secret) {
        Grant grant = grants.get(secret);
        boolean good =
                grant != null && System.nanoTime() - grant.untilNs < 0 && !revoked.test(grant.user);
        return good ? grant : null;
    }

    /** Compares secrets in constant time. */
    static boolean equal(String one, String other) {
        return MessageDigest.isEqual(
                one.getBytes(StandardCharsets.UTF_8), other.getBytes(StandardCharsets.UTF_8));
    }
}
