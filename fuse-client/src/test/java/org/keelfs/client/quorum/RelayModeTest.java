package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.config.ConfigFile;

/** The setting {@code relay} in a configuration file. */
class RelayModeTest {
    @Test
    void eachModeNeedsNoQuotes(@TempDir Path dir) throws IOException {
        for (RelayMode mode : RelayMode.values()) {
            String line = "relay: " + mode.name().toLowerCase(Locale.ROOT);
            Path file = Files.writeString(dir.resolve("client.yaml"), line);

            assertEquals(mode, RelayMode.parse(ConfigFile.read(file).getOrDefault("relay", "")));
        }
    }
}
