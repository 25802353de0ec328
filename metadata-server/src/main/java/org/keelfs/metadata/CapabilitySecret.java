package org.keelfs.metadata;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import org.keelfs.base.AtomicFile;
import org.keelfs.security.capability.CapabilityKeys;

/**
 * The secret that signs capabilities. The secret has a file of its own, which only its owner can
 * read.
 */
final class CapabilitySecret {
    private static final String FILE = "capability.key";

    private CapabilitySecret() {}

    /**
     * Reads the secret. Without a file it makes a new secret, and stores it durably before using
     * it.
     */
    static CapabilityKeys loadOrCreate(Path directory) throws IOException {
        Path file = directory.resolve(FILE);
        if (!Files.exists(file)) {
            byte[] secret = new byte[CapabilityKeys.KEY_BYTES];
            new SecureRandom().nextBytes(secret);
            AtomicFile.write(file, secret, "rw-------");
        }
        byte[] secret = Files.readAllBytes(file);
        if (secret.length != CapabilityKeys.KEY_BYTES) {
            throw new IOException(
                    file
                            + " has "
                            + secret.length
                            + " bytes instead of "
                            + CapabilityKeys.KEY_BYTES);
        }
        return new CapabilityKeys(secret);
    }
}
