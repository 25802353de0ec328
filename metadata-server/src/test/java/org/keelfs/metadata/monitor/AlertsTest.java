package org.keelfs.metadata.monitor;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.keelfs.config.ConfigException;
import org.keelfs.config.ConfigFile;
import org.keelfs.metadata.MetadataConfig;
import org.keelfs.report.Concern;
import org.keelfs.schema.MonitorTables.Alert;

final class AlertsTest {
    private static final List<Concern> NONE = List.of();
    private static final long MINUTE = 60_000;

    private final Alerts alerts = new Alerts(List.of(), 0);

    private static List<Concern> unresponsive(String text) {
        return List.of(new Concern("silent:1", text, Duration.ofMinutes(1)));
    }

    private static List<Boolean> over(List<Alert> alerts) {
        return alerts.stream().map(Alert::over).toList();
    }

    @Test
    void comesOnceWhenTheMatterLastsAndOnceWhenItIsOver() {
        assertEquals(List.of(), alerts.onConcerns(unresponsive("silent for 1 s"), 0));
        assertEquals(List.of(), alerts.onConcerns(unresponsive("silent for 50 s"), 50_000));
        assertEquals(
                List.of(new Alert("silent:1", "silent for 60 s", 0, false)),
                alerts.onConcerns(unresponsive("silent for 60 s"), MINUTE));
        assertEquals(List.of(), alerts.onConcerns(unresponsive("silent for 2 min"), 2 * MINUTE));
        assertEquals(List.of(), alerts.onConcerns(NONE, 2 * MINUTE + 5_000));
        assertEquals(List.of(true), over(alerts.onConcerns(NONE, 3 * MINUTE)));
        assertEquals(List.of(), alerts.onConcerns(NONE, 4 * MINUTE));
    }

    @Test
    void aShortMatterSendsNothingAndBeginsAnew() {
        for (long at = 0; at < 10 * MINUTE; at += MINUTE) {
            assertEquals(List.of(), alerts.onConcerns(unresponsive("silent"), at));
            assertEquals(List.of(), alerts.onConcerns(NONE, at + 30_000));
        }
    }

    @Test
    void aMatterThatComesAndGoesIsOne() {
        alerts.onConcerns(unresponsive("silent"), 0);
        assertEquals(List.of(false), over(alerts.onConcerns(unresponsive("silent"), MINUTE)));
        for (long at = 2 * MINUTE; at < 10 * MINUTE; at += 30_000) {
            assertEquals(
                    List.of(), alerts.onConcerns(at % MINUTE == 0 ? unresponsive("s") : NONE, at));
        }
    }

    @Test
    void aRestartOfTheServerRepeatsNothing() {
        alerts.onConcerns(unresponsive("silent"), 0);
        assertEquals(1, alerts.onConcerns(unresponsive("silent"), MINUTE).size());
        var next = new Alerts(alerts.told(), 2 * MINUTE);
        assertEquals(List.of(), next.onConcerns(unresponsive("silent"), 2 * MINUTE));
        assertEquals(List.of(true), over(next.onConcerns(NONE, 4 * MINUTE)));
    }

    /**
     * A large store takes many seconds to open. Until then the server knows nothing of its disk.
     */
    @Test
    void aRestartOfTheServerEndsNothing() {
        var full = List.of(new Concern("full:1", "almost full", Duration.ZERO));
        assertEquals(1, alerts.onConcerns(full, 0).size());
        var next = new Alerts(alerts.told(), 60 * MINUTE);
        assertEquals(List.of(), next.onConcerns(NONE, 60 * MINUTE));
        assertEquals(List.of(), next.onConcerns(full, 60 * MINUTE + 20_000));
    }

    @Test
    void aServerRefusesAMalformedWebAddressAtItsStart() {
        for (String address :
                List.of("hooks.example.org/secret", "ftp://a/secret", "http://a b/")) {
            var given = new HashMap<>(Map.of("alert-webhook", address));
            for (String required : List.of("data-dir", "ca", "cert", "key")) {
                given.put(required, "/unused");
            }
            var refusal =
                    assertThrows(
                            ConfigException.class,
                            () ->
                                    ConfigFile.conclude(
                                            MetadataConfig.class, given, Map.of(), "test"));
            assertTrue(refusal.getMessage().contains("alert-webhook"), refusal.getMessage());
            assertFalse(refusal.getMessage().contains("secret"), refusal.getMessage());
        }
    }

    @Test
    void aServerRefusesMalformedMailSettingsAtItsStart() {
        for (var setting :
                List.of(
                        Map.entry("alert-mail", "ops@"),
                        Map.entry("alert-mail", ","),
                        Map.entry("alert-smtp", "smtp://mail"),
                        Map.entry("alert-smtp", "mail:smtp"),
                        Map.entry("alert-smtp", "mail:70000"),
                        Map.entry("alert-smtp", "user:secret@mail"))) {
            var given = new HashMap<>(Map.of("alert-mail", "root"));
            given.put(setting.getKey(), setting.getValue());
            for (String required : List.of("data-dir", "ca", "cert", "key")) {
                given.put(required, "/unused");
            }
            var refusal =
                    assertThrows(
                            ConfigException.class,
                            () ->
                                    ConfigFile.conclude(
                                            MetadataConfig.class, given, Map.of(), "test"));
            assertTrue(refusal.getMessage().contains(setting.getKey()), refusal.getMessage());
        }
    }
}
