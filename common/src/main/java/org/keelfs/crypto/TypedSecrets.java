package org.keelfs.crypto;

import java.util.HexFormat;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * Generates, formats and parses random secrets that a user writes down and types: lower-case
 * hexadecimal digits in groups of four.
 */
public final class TypedSecrets {
    /** 96 bits, stretched with Argon2id, cannot be guessed. */
    private static final int PASSWORD_BYTES = 12;

    private TypedSecrets() {}

    /** Generates a login password. */
    public static String password() {
        return format(AesGcm.random(PASSWORD_BYTES));
    }

    /** The text of a secret. */
    public static String format(byte[] secret) {
        return HexFormat.of().formatHex(secret).replaceAll("(.{4})(?=.)", "$1-");
    }

    /** Reads a recovery code, with or without dashes and blanks. EINVAL for another text. */
    public static OneTimeSecret parseCode(String text) {
        String digits = text.replaceAll("[-\\s]", "");
        if (!digits.matches("\\p{XDigit}{" + 2 * OneTimeSecret.BYTES + "}")) {
            throw new FsException(
                    Errno.EINVAL, "a recovery code has 8 groups of 4 hexadecimal digits");
        }
        return new OneTimeSecret(HexFormat.of().parseHex(digits));
    }
}
