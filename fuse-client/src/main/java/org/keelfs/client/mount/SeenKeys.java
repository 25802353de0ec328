package org.keelfs.client.mount;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.crypto.PrivateKeys;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This device's record of a private volume, which protects against rollback by the server. A file
 * stores the volume's fingerprint, its creation time and the newest key generation seen, so that a
 * server can offer neither older keys nor a different volume of the same name. The file survives a
 * logout.
 */
public record SeenKeys(Path file, String volume) {
    private static final Logger LOG = LoggerFactory.getLogger(SeenKeys.class);
    private static final Pattern LINE =
            Pattern.compile("([0-9a-f]{64}) (-?[0-9]{1,18}) ([0-9]{1,9})\n");

    private record Sighting(String fingerprint, long createdMs, int generation) {}

    /** Returns the record that is stored next to the certificate of a login. */
    public static SeenKeys beside(Path certificate, String volume) {
        return new SeenKeys(
                certificate
                        .resolveSibling("private")
                        .resolve(URLEncoder.encode(volume, StandardCharsets.UTF_8) + ".seen"),
                volume);
    }

    /**
     * Returns whether this device knows a different private volume of this name. The keys are null
     * for a password-protected volume.
     */
    public boolean knowsAnother(@Nullable PrivateKeys keys) {
        Sighting seen = read();
        return seen != null && (keys == null || !keys.fingerprint().equals(seen.fingerprint));
    }

    /** The newest generation that this device has seen of the volume with these keys. */
    public int generation(PrivateKeys keys) {
        Sighting seen = read();
        return seen != null && keys.fingerprint().equals(seen.fingerprint) ? seen.generation : 0;
    }

    /**
     * Throws EKEYREJECTED if this device knows a later volume of this name. A volume that is later
     * than the known one is accepted, because its secret is in the user's wallet.
     *
     * @param keys null if the volume is protected by a password
     */
    public void requireNoEarlierVolume(@Nullable PrivateKeys keys) {
        Sighting seen = read();
        if (seen != null
                && (keys == null || (knowsAnother(keys) && keys.createdMs() <= seen.createdMs))) {
            throw new FsException(
                    Errno.EKEYREJECTED,
                    "'%s' is not the private volume that this device knows; if that one was removed, delete %s"
                            .formatted(volume, file));
        }
    }

    /** Records these keys, unless a later generation is on record. A failure is only logged. */
    public void note(PrivateKeys keys) {
        var now =
                new Sighting(
                        keys.fingerprint(),
                        keys.createdMs(),
                        Math.max(generation(keys), keys.generation()));
        if (now.equals(read())) {
            return;
        }
        try {
            Files.createDirectories(file.resolveSibling(""));
            String line = now.fingerprint + " " + now.createdMs + " " + now.generation + "\n";
            AtomicFile.write(file, line.getBytes(StandardCharsets.US_ASCII), "rw-------");
        } catch (IOException e) {
            LOG.warn("Older keys of '{}' would not be noticed: {}", volume, e.toString());
        }
    }

    private @Nullable Sighting read() {
        if (!Files.exists(file)) {
            return null;
        }
        try {
            Matcher line = LINE.matcher(Files.readString(file));
            if (!line.matches()) {
                throw new IOException("it is damaged");
            }
            return new Sighting(
                    line.group(1), Long.parseLong(line.group(2)), Integer.parseInt(line.group(3)));
        } catch (IOException e) {
            throw new FsException(Errno.EIO, file + " cannot be read: " + e.getMessage(), e);
        }
    }
}
