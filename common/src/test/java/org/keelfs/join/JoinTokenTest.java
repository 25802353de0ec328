package org.keelfs.join;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.crypto.OneTimeSecret;

final class JoinTokenTest {
    private static final String AUTHORITY = "0123456789abcdef".repeat(4);
    private static final List<InetSocketAddress> SERVERS =
            List.of(
                    InetSocketAddress.createUnresolved("a.example", 65_000),
                    InetSocketAddress.createUnresolved("2001:db8::1", 1));

    @Test
    void isReadAsItWasWritten() {
        OneTimeSecret secret = OneTimeSecret.random();
        JoinToken token = JoinToken.decode(new JoinToken(SERVERS, AUTHORITY, secret).encoded());
        assertEquals(SERVERS, token.servers());
        assertEquals(AUTHORITY, token.authority());
        assertArrayEquals(secret.bytes(), token.secret().bytes());
    }

    @Test
    void refusesWhatIsCutShortOrNoToken() {
        String whole = new JoinToken(SERVERS, AUTHORITY, OneTimeSecret.random()).encoded();
        for (String text :
                new String[] {
                    "",
                    "keelfs-",
                    "keelfs-%%",
                    whole.substring(0, 40),
                    whole.substring(0, whole.length() - 4),
                    whole + "AAAA",
                    "x" + whole
                }) {
            FsException refused = assertThrows(FsException.class, () -> JoinToken.decode(text));
            assertEquals(Errno.EINVAL, refused.errno());
        }
    }

    @Test
    void whoKnowsTheProofCannotReadThePassword() {
        OneTimeSecret secret = OneTimeSecret.random();
        byte[] encrypted = secret.encrypt(new byte[] {1, 2, 3});
        assertArrayEquals(new byte[] {1, 2, 3}, secret.decrypt(encrypted));
        byte[] known = java.util.Arrays.copyOf(secret.proof(), OneTimeSecret.BYTES);
        assertThrows(FsException.class, () -> new OneTimeSecret(known).decrypt(encrypted));
        assertThrows(FsException.class, () -> secret.decrypt(new byte[5]));
    }
}
