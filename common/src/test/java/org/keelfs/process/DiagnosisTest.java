package org.keelfs.process;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Test;

final class DiagnosisTest {
    private record Config(String name, String alertWebhook, String alertMail) {}

    private static String settings(Config config) throws IOException {
        var bytes = new ByteArrayInputStream(Diagnosis.zip(config, Map.of()));
        try (var zip = new ZipInputStream(bytes)) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                if (entry.getName().equals("config.txt")) {
                    return new String(zip.readAllBytes(), StandardCharsets.UTF_8);
                }
            }
        }
        throw new AssertionError("no settings");
    }

    @Test
    void aBugReportHasNothingOfTheAddressForAlerts() throws IOException {
        String text = settings(new Config("m1", "https://a/hook?to=a,b&key=secret", "ops@b"));
        assertFalse(text.contains("secret"), text);
        assertTrue(text.contains("name=m1\nalertWebhook=(hidden)\nalertMail=ops@b"), text);
    }
}
