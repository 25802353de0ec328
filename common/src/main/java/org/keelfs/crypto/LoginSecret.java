package org.keelfs.crypto;

import java.nio.charset.StandardCharsets;

/**
 * The secret behind a login, derived from a user's password or token. It yields the proof that
 * authenticates the user, and the key that encrypts the user's wallet. The server sees only the
 * proof, which does not reveal that key.
 */
public final class LoginSecret {
    private final OneTimeSecret secret;

    /** The secret of a token. */
    public LoginSecret(OneTimeSecret token) {
        this.secret = token;
    }

    /**
     * Derives the secret from a password with Argon2id.
     *
     * @param authority fingerprint of the cluster's CA, which together with the user name forms the
     *     salt
     */
    public static LoginSecret ofPassword(byte[] password, String authority, String user) {
        byte[] salt = ("keelfs login " + authority + " " + user).getBytes(StandardCharsets.UTF_8);
        return new LoginSecret(new OneTimeSecret(Keyring.derive(password, salt)));
    }

    /** Returns 32 bytes that prove knowledge of the password. */
    public byte[] proof() {
        return secret.proof();
    }

    public byte[] encrypt(byte[] wallet) {
        return secret.encrypt(wallet);
    }

    /** Reverses {@link #encrypt}. EKEYREJECTED for a wallet of another secret. */
    public byte[] decrypt(byte[] wallet) {
        return secret.decrypt(wallet);
    }
}
