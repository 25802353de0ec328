package org.keelfs.metadata;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.keelfs.config.ConfigFile;

final class MetadataConfigTest {
    @Test
    void nodesReportEveryThreeSecondsAndAreLostAfterFiveMinutes() {
        var required = Map.of("data-dir", "/a", "ca", "/b", "cert", "/c", "key", "/d");
        var config = ConfigFile.conclude(MetadataConfig.class, required, Map.of(), "test");
        assertEquals(3_000, config.heartbeatMs());
        assertEquals(300_000, config.healAfterMs());
    }
}
