package org.keelfs.security.pki;

import java.io.IOException;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.UserPrincipal;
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

    /** Writes a key that is already encoded as PKCS#8, readable by its owner only. */
    public static void writeKey(Path file, byte[] key) throws IOException {
        write(file, "PRIVATE KEY", key, "rw-------");
    }

    /** Like {@link #write}, but a file that exists keeps its owner, such as a server's user. */
    public static void replace(Path file, X509Certificate certificate) throws IOException {
        UserPrincipal owner = ownerOf(file);
        write(file, certificate);
        giveTo(owner, file);
    }

    /** Writes a key, preserving the owner of an existing file. */
    public static void replace(Path file, PrivateKey key) throws IOException {
        UserPrincipal owner = ownerOf(file);
        write(file, key);
        giveTo(owner, file);
    }

    /**
     * Returns the owner to preserve. If the file is missing or belongs to root, this is the
     * directory's owner, because an interrupted run may have left the file owned by root.
     */
    private static UserPrincipal ownerOf(Path file) throws IOException {
        boolean hasOwner = Files.exists(file) && !Files.getAttribute(file, "unix:uid").equals(0);
        return Files.getOwner(hasOwner ? file : file.toAbsolutePath().resolveSibling(""));
    }

    private static void giveTo(UserPrincipal owner, Path file) throws IOException {
        var view =
                Files.getFileAttributeView(
                        file, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
        if (!view.getOwner().equals(owner)) {
            view.setOwner(owner);
        }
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
