package org.keelfs.crypto;

import java.nio.charset.StandardCharsets;

/**
 * What a person's password or token opens. The server sees only the proof, which does not tell the
 * key of the wallet.
 */
public final class LoginSecret {
    private final OneTimeSecret secret;

    /** The secret of a token. */
    public LoginSecret(OneTimeSecret token) {
        this.secret = token;
    }

    /**
     * The secret of a password, by Argon2id.
     *
     * @param authority fingerprint of the cluster's authority; with the user it is the salt
     */
    public static LoginSecret ofPassword(byte[] password, String authority, String user) {
        byte[] salt = ("keelfs login " + authority + " " + user).getBytes(StandardCharsets.UTF_8);
        return new LoginSecret(new OneTimeSecret(Keyring.derive(password, salt)));
    }

    /** 32 bytes that show the knowledge of the password. */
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
