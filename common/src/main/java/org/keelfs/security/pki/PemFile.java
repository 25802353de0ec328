package org.keelfs.security.pki;

import java.io.IOException;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import org.bouncycastle.util.io.pem.PemObject;
import org.bouncycastle.util.io.pem.PemWriter;
import org.keelfs.base.AtomicFile;

/** Writes certificates and keys in PEM. */
public final class PemFile {
    private PemFile() {}

    /** Writes a certificate, readable by all users. */
    public static void write(Path file, X509Certificate certificate) throws IOException {
        try {
            write(file, "CERTIFICATE", certificate.getEncoded(), "rw-r--r--");
        } catch (CertificateEncodingException e) {
            throw new IOException("cannot write the certificate " + file, e);
        }
    }

    /** Writes a key, readable by its owner only. */
    public static void write(Path file, PrivateKey key) throws IOException {
        writeKey(file, key.getEncoded());
    }

    /** The same for an encoded key, PKCS#8. */
    public static void writeKey(Path file, byte[] key) throws IOException {
        write(file, "PRIVATE KEY", key, "rw-------");
    }

    private static void write(Path file, String type, byte[] der, String permissions)
            throws IOException {
        var text = new StringWriter();
        try (var pem = new PemWriter(text)) {
            pem.writeObject(new PemObject(type, der));
        }
        AtomicFile.write(file, text.toString().getBytes(StandardCharsets.US_ASCII), permissions);
    }
}
