package org.keelfs.config;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * A password, key or token as it was typed or saved. The secret is the first line, without a byte
 * order mark and without the blanks around it, so that an editor cannot change it. Immutable.
 */
public final class SecretText {
    /** Far more than any password, and little enough for any heap. */
    private static final int FILE_BYTES_MAX = 1 << 20;

    /** The encrypted password must fit into the 4 KiB that an invitation has for it. */
    private static final int PASSWORD_BYTES_MAX = 4_000;

    private static final Pattern INVISIBLE =
            Pattern.compile("^[\\h\\p{Cf}]|[\\h\\p{Cf}]$|[\\p{Cc}&&[^\t]]");

    private final String origin;

    /** One char for each byte, because a password of an earlier release need not be UTF-8. */
    private final String raw;

    /**
     * @param origin where the contents are from, for messages
     */
    public SecretText(String origin, byte[] contents) {
        this.origin = origin;
        this.raw = raw(contents);
    }

    /** Reads a file, whatever its permissions. Throws {@link ConfigException} if it is huge. */
    public static SecretText read(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            return new SecretText(
                    file.toString(), TextInput.bounded(in, file.toString(), FILE_BYTES_MAX));
        }
    }

    /** The secret, which may be empty. */
    public byte[] secret() {
        return bytes(raw(TextInput.withoutMark(bytes(firstLine()))).strip());
    }

    /**
     * Returns the secret as the password of something new.
     *
     * @throws ConfigException unless it is clear what the password is, and it can be typed
     */
    public byte[] newPassword() {
        if (raw.lines().skip(1).anyMatch(line -> !line.isBlank())) {
            // The first line of a key in PEM form, for example, is no secret.
            throw new ConfigException(
                    origin + ": line 1 must be the only line, and contain the new password");
        }
        byte[] password = TextInput.requireUtf8(TextInput.withoutMark(bytes(firstLine())), origin);
        if (password.length == 0 || password.length > PASSWORD_BYTES_MAX) {
            throw new ConfigException(
                    origin + ": line 1: a password has 1 to " + PASSWORD_BYTES_MAX + " bytes");
        }
        if (INVISIBLE.matcher(new String(password, StandardCharsets.UTF_8)).find()) {
            throw new ConfigException(
                    origin
                            + ": line 1: a new password must have no blank at either end, and no control character");
        }
        return password;
    }

    /**
     * The passwords that stored keys may be encrypted under, starting with {@link #secret}.
     * Releases up to 0.3.0 took the first line as it was or, for a new volume, the whole file.
     */
    public List<byte[]> readings() {
        return Stream.of(raw(secret()), firstLine(), raw.replaceFirst("(?<![\r\n])[\r\n]++\\z", ""))
                .filter(reading -> !reading.isEmpty())
                .distinct()
                .map(SecretText::bytes)
                .toList();
    }

    /**
     * Returns the result for the first of the {@link #readings} that is accepted.
     *
     * @param attempt throws EKEYREJECTED for a wrong password, as this method does if all are wrong
     */
    public <T> T unlock(Function<byte[], T> attempt) {
        var rejected = new FsException(Errno.EKEYREJECTED, "no password in " + origin);
        for (byte[] password : readings()) {
            try {
                return attempt.apply(password);
            } catch (FsException e) {
                if (e.errno() != Errno.EKEYREJECTED) {
                    throw e;
                }
                rejected = e;
            }
        }
        if (secret().length == 0 || raw.indexOf('\0') >= 0) {
            throw new ConfigException(origin + ": line 1 must contain the password, in UTF-8");
        }
        throw rejected;
    }

    private String firstLine() {
        return raw.lines().findFirst().orElse("");
    }

    private static String raw(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }

    private static byte[] bytes(String raw) {
        return raw.getBytes(StandardCharsets.ISO_8859_1);
    }
}
