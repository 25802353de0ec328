package org.keelfs.crypto;

import com.google.crypto.tink.StreamingAead;
import com.google.crypto.tink.subtle.AesGcmHkdfStreaming;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.GeneralSecurityException;
import java.util.HexFormat;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * The key of a cluster's backups. It encrypts with Tink's AES-GCM-HKDF streaming AEAD, which
 * detects truncation and reordered segments. Immutable.
 */
public final class BackupKey {
    private static final int KEY_BYTES = 32;
    private static final int SEGMENT_BYTES = 512 << 10;
    private static final int ID_BYTES = 4;
    private static final byte[] NONE = {};

    private final byte[] text;

    /**
     * @param text a {@link GeneratedPassword}, in ASCII
     * @throws FsException EINVAL for any other text
     */
    public BackupKey(byte[] text) {
        FsException.require(
                GeneratedPassword.matches(text), Errno.EINVAL, "this is not a complete backup key");
        this.text = text.clone();
    }

    private byte[] derive(String purpose) {
        return Hkdf.derive(NONE, text, Labels.of("keelfs backup " + purpose));
    }

    /** Returns eight hexadecimal digits that identify the key. They are not secret. */
    public String id() {
        return HexFormat.of().formatHex(derive("id"), 0, ID_BYTES);
    }

    /** 32 bytes that only a holder of the key knows. */
    public byte[] proof() {
        return derive("proof");
    }

    /** Returns an encrypting stream. Closing it writes the last segment and closes the target. */
    public OutputStream encrypting(OutputStream target) throws IOException {
        try {
            return cipher().newEncryptingStream(target, NONE);
        } catch (GeneralSecurityException e) {
            throw new IOException(e);
        }
    }

    /**
     * Returns a decrypting stream that yields only authenticated bytes. It reports truncation when
     * it is read that far.
     */
    public InputStream decrypting(InputStream source) throws IOException {
        try {
            return cipher().newDecryptingStream(source, NONE);
        } catch (GeneralSecurityException e) {
            throw new IOException(e);
        }
    }

    private StreamingAead cipher() throws GeneralSecurityException {
        return new AesGcmHkdfStreaming(
                derive("content"), "HmacSha256", KEY_BYTES, SEGMENT_BYTES, 0);
    }
}
