package org.keelfs.metadata.monitor;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

final class DashboardLoginsTest {
    private static final PeerIdentity ADMIN =
            new PeerIdentity(Role.ADMIN, "admin", "", 0, Set.of());

    private final Set<PeerIdentity> revoked = new HashSet<>();
    private final DashboardLogins logins = new DashboardLogins(revoked::contains);

    @Test
    void aTokenIsGoodForOneLogin() {
        String token = logins.invite(ADMIN);
        assertNull(logins.userOf(token), "a token is no cookie");
        String cookie = String.valueOf(logins.login(token));
        assertEquals("admin", logins.userOf(cookie));
        assertNull(logins.login(token));
        assertNull(logins.login(cookie), "a cookie is no token");
        assertNotEquals(token, cookie);
    }

    @Test
    void aRevokedCertificateEndsWhatItsHolderHas() {
        String link = logins.invite(ADMIN);
        String cookie = String.valueOf(logins.login(logins.invite(ADMIN)));
        revoked.add(ADMIN);
        assertNull(logins.userOf(cookie));
        assertNull(logins.login(link));
    }
}
