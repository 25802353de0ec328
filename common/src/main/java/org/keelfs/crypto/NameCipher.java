package org.keelfs.crypto;

import com.google.crypto.tink.DeterministicAead;
import com.google.crypto.tink.subtle.AesSiv;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.Base64;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Encrypts the names of a private volume with AES-SIV (RFC 5297). Thread-safe.
 *
 * <p>A name is padded with zeros to a multiple of 32 bytes. The number of its inode, a directory or
 * the owner of an attribute, is the associated data. The result is base64url. So a name has exactly
 * one encrypted form, which the server can look up, and equal names in two directories look
 * different.
 */
public final class NameCipher {
    private static final int PADDING_BYTES = 32;
    private static final Base64.Encoder ENCODER = Base64.getUrlEncoder().withoutPadding();

    private final DeterministicAead siv;

    private NameCipher(MasterKey master, String purpose) {
        byte[] mac = Hkdf.derive(new byte[0], master.bytes(), Labels.of(purpose + " mac"));
        byte[] ctr = Hkdf.derive(new byte[0], master.bytes(), Labels.of(purpose + " ctr"));
        try {
            this.siv =
                    new AesSiv(
                            ByteBuffer.allocate(mac.length + ctr.length).put(mac).put(ctr).array());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("AES-SIV is not available", e);
        }
    }

    /** For the entries of directories. */
    public static NameCipher ofEntries(MasterKey master) {
        return new NameCipher(master, "keelfs entry name");
    }

    /** For the names of extended attributes. */
    public static NameCipher ofAttributes(MasterKey master) {
        return new NameCipher(master, "keelfs attribute name");
    }

    /**
     * @param name 1 to 255 bytes, without NUL
     */
    public Name encrypt(InodeId inode, Name name) {
        byte[] padded = Arrays.copyOf(name.bytes(), paddedLength(name.length()));
        try {
            return Name.of(ENCODER.encode(siv.encryptDeterministically(padded, associated(inode))));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("AES-SIV failed to encrypt", e);
        }
    }

    /**
     * Returns the name whose encrypted form in this inode is {@code stored}, or null if there is
     * none.
     */
    public @Nullable Name decrypt(InodeId inode, Name stored) {
        byte[] padded;
        try {
            byte[] encrypted = Base64.getUrlDecoder().decode(stored.bytes());
            if (!Arrays.equals(ENCODER.encode(encrypted), stored.bytes())) {
                return null; // The decoder accepts several spellings of the same bytes.
            }
            padded = siv.decryptDeterministically(encrypted, associated(inode));
        } catch (GeneralSecurityException | IllegalArgumentException _) {
            return null;
        }
        int length = 0;
        while (length < padded.length && padded[length] != 0) {
            length++;
        }
        byte[] name = Arrays.copyOf(padded, length);
        // Validate the plaintext, because a former member of the volume still has this key.
        boolean valid =
                length > 0
                        && length <= Name.BYTES_MAX
                        && Arrays.equals(padded, Arrays.copyOf(name, paddedLength(length)));
        return valid ? Name.of(name) : null;
    }

    private static int paddedLength(int length) {
        return Math.ceilDiv(length, PADDING_BYTES) * PADDING_BYTES;
    }

    private static byte[] associated(InodeId inode) {
        return ByteBuffer.allocate(Long.BYTES).putLong(inode.value()).array();
    }
}
