package org.keelfs.config;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConfigFileTest {
    record Sample(
            @Setting(doc = "Where to listen", value = "127.0.0.1") String listenHost,
            @Setting(doc = "Port", min = 1, max = 65_535) int port,
            @Setting(doc = "Term", value = "30s", max = 60_000) long leaseTermMs,
            @Setting(doc = "Store", value = "data") Path store,
            @Setting(doc = "Verbose", value = "false") boolean verbose) {}

    record Measured(
            @Setting(doc = "Time", value = "5m", min = 1, max = 86_400_000) int healAfterMs,
            @Setting(doc = "Size", value = "32M", max = 65_536) int cacheMib,
            @Setting(doc = "Size", value = "4K", max = Long.MAX_VALUE) long bufferBytes,
            @Setting(doc = "Time", value = "14d") int scrubDays) {}

    record Choice(
            @Setting(
                            doc = "Mode",
                            value = "auto",
                            oneOf = {"auto", "on", "off"})
                    String relay) {}

    @TempDir Path dir;

    private Path file(String text) throws IOException {
        return Files.writeString(dir.resolve("node.yaml"), text);
    }

    @Test
    void whatTheFileDoesNotSayHasItsDefault() throws IOException {
        var config = ConfigFile.load(file("port: 7\n"), Sample.class, Map.of());
        assertEquals(new Sample("127.0.0.1", 7, 30_000, Path.of("data"), false), config);
    }

    /** As when somebody takes the '#' from a line of `config describe`. */
    @Test
    void aSettingWithoutAValueHasItsDefault() throws IOException {
        var config = ConfigFile.load(file("port: 7\nlisten-host:\n"), Sample.class, Map.of());
        assertEquals("127.0.0.1", config.listenHost());
    }

    /** Racks may have such names. */
    @Test
    void aTextThatLooksLikeANumberKeepsItsZeros() throws IOException {
        var config = ConfigFile.load(file("port: 7\nlisten-host: 1.10"), Sample.class, Map.of());
        assertEquals("1.10", config.listenHost());
    }

    @Test
    void theEnvironmentWinsOverTheFile() throws IOException {
        var env = Map.of("KEELFS_LEASE_TERM", "5ms", "KEELFS_PORT", "9");
        var config = ConfigFile.load(file("port: 7\nlease-term: 6ms\n"), Sample.class, env);
        assertEquals(5, config.leaseTermMs());
        assertEquals(9, config.port());
    }

    @Test
    void timesAndSizesHaveUnits() throws IOException {
        Path file = file("heal-after: 2h # long\ncache: 1G\nbuffer: 0B\nscrub: 48h");
        assertEquals(
                new Measured(7_200_000, 1_024, 0, 2),
                ConfigFile.load(file, Measured.class, Map.of()));
        assertEquals(
                new Measured(300_000, 32, 4_096, 14),
                ConfigFile.load(file(""), Measured.class, Map.of()));
    }

    @ParameterizedTest
    @CsvSource({
        "1.5G, 1536",
        "10Gi, 10240",
        "0.5gib, 512",
        "1.2G, 1229",
        "2048Ki, 2",
        "10GB, 10240",
        "10.0 GiB, 10240",
        "64 mb, 64"
    })
    void aSizeMayHaveAFractionOrABinarySuffix(String size, int mib) throws IOException {
        assertEquals(
                mib, ConfigFile.load(file("cache: " + size), Measured.class, Map.of()).cacheMib());
    }

    @Test
    void theStrongerSourceWins() throws IOException {
        Path file = file("heal-after: 7ms\ncache: 1G\nbuffer: 1K\nscrub: 3d");
        var env = Map.of("KEELFS_HEAL_AFTER", "8s", "KEELFS_CACHE", "5M", "KEELFS_BUFFER", "9B");
        assertEquals(
                new Measured(8_000, 5, 2L << 40, 3),
                ConfigFile.load(file, Measured.class, env, Map.of("buffer", "2t")));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            textBlock =
                    """
        heal-after: 7200 | 'heal-after': '7200' is not a time with a unit, such as 500ms, 90s, 30m, 2h or 1d
        heal-after: 2M | 'heal-after': '2M' is not a time with a unit, such as 500ms, 90s, 30m, 2h or 1d
        heal-after: 1.5h | 'heal-after': '1.5h' is not a whole number: use a smaller unit
        cache: 1,5G | 'cache': '1,5G' is not a size with a unit, such as 512B, 64K, 200M, 1.5G or 10Gi
        heal-after: 2d | 'heal-after' must be 1ms to 1d, not 2d
        buffer: 16777216T | 'buffer': '16777216T' is too large
        buffer: 99999999999999999999B | 'buffer': '99999999999999999999B' is too large
        cache: 1500K | 'cache': '1500K' is not a multiple of 1M
        scrub: 12h | 'scrub': '12h' is not a multiple of 1d
        """)
    void aBadTimeOrSizeIsExplained(String text, String message) throws IOException {
        Path file = file(text);
        var e =
                assertThrows(
                        ConfigException.class,
                        () -> ConfigFile.load(file, Measured.class, Map.of()));
        assertEquals(file + ": line 1: setting " + message, e.getMessage());
    }

    @Test
    void aBadVariableIsNamed() {
        var env = Map.of("KEELFS_CACHE", "1500K");
        var e =
                assertThrows(
                        ConfigException.class,
                        () -> ConfigFile.conclude(Measured.class, Map.of(), env, "test"));
        assertEquals(
                "environment: setting 'KEELFS_CACHE': '1500K' is not a multiple of 1M",
                e.getMessage());
    }

    @Test
    void badFilesAreRefusedInOneLineThatNamesFileAndSetting() throws IOException {
        for (String bad :
                new String[] {
                    "prot: 7\nport: 1",
                    "",
                    "port: x",
                    "port:",
                    "port: 0",
                    "port: 99999",
                    "port: 7\nlease-term-ms: 6",
                    "port: 7\nlease-term: -1ms",
                    "port: [1]",
                    "- a",
                    "a: : b"
                }) {
            Path file = file(bad);
            var e =
                    assertThrows(
                            ConfigException.class,
                            () -> ConfigFile.load(file, Sample.class, Map.of()));
            String message = String.valueOf(e.getMessage());
            assertTrue(
                    message.startsWith(file.toString()) && message.lines().count() == 1, message);
        }
        assertThrows(
                ConfigException.class,
                () -> ConfigFile.load(dir.resolve("none.yaml"), Sample.class, Map.of()));
    }

    @Test
    void aNumberOutOfItsRangeIsToldWithTheRange() throws IOException {
        Path file = file("port: 99999");
        var e =
                assertThrows(
                        ConfigException.class, () -> ConfigFile.load(file, Sample.class, Map.of()));
        assertEquals(
                file + ": line 1: setting 'port' must be 1 to 65535, not 99999", e.getMessage());
    }

    @Test
    void defaultsAreDescribedWithTheirDocumentation() {
        String text = ConfigFile.describe(Sample.class);
        assertTrue(text.contains("# Term (0s to 1m)\n# lease-term: 30s"), text);
    }

    @ParameterizedTest
    @CsvSource({"auto", "on", "off"})
    void aChoiceNeedsNoQuotes(String word) throws IOException {
        assertEquals(word, ConfigFile.load(file("relay: " + word), Choice.class, Map.of()).relay());
    }

    @Test
    void aBadChoiceOnTheCommandLineIsNotBlamedOnTheFile() throws IOException {
        Path file = file("relay: on");
        var refused =
                assertThrows(
                        ConfigException.class,
                        () -> ConfigFile.load(file, Choice.class, Map.of(), Map.of("relay", "x")));
        assertEquals(
                "command line: setting 'relay' must be one of auto, on, off, not x",
                refused.getMessage());
    }

    @ParameterizedTest
    @ValueSource(strings = {"007", "010", "no", "On", "1e3", "0x1F", "1_000", "+1", "1:30", ".inf"})
    void aTextIsTakenAsItIsWritten(String text) throws IOException {
        var config =
                ConfigFile.load(file("port: 07440\nlisten-host: " + text), Sample.class, Map.of());
        assertEquals(text, config.listenHost());
        assertEquals(7440, config.port());
    }

    @ParameterizedTest
    @CsvSource({"yes, true", "On, true", "TRUE, true", "No, false", "off, false"})
    void aSwitchHasTheSpellingsOfYamlEverywhere(String word, boolean value) throws IOException {
        Path file = file("port: 7\nverbose: " + word);
        assertEquals(value, ConfigFile.load(file, Sample.class, Map.of()).verbose());
        var env = Map.of("KEELFS_VERBOSE", word);
        assertEquals(value, ConfigFile.load(file("port: 7"), Sample.class, env).verbose());
        assertEquals(
                value ? "on" : "off",
                ConfigFile.load(file("relay: " + word), Choice.class, Map.of()).relay());
    }

    @Test
    void anEmptyVariableOrOptionLeavesTheValueOfTheFile() throws IOException {
        Path file = file("port: 7\nverbose: true");
        assertTrue(ConfigFile.load(file, Sample.class, Map.of("KEELFS_VERBOSE", "")).verbose());
        assertTrue(ConfigFile.load(file, Sample.class, Map.of(), Map.of("verbose", "")).verbose());
    }

    @Test
    void aFileFromAWindowsEditorIsRead() throws IOException {
        Path file = file("\uFEFF---\r\nport: 7 \r\nstore: 'd\u00e9'\r\n\r\n");
        assertEquals(Map.of("port", "7", "store", "d\u00e9"), ConfigFile.read(file));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
        port: 7;verbose: true;verbose: false | line 3: setting 'verbose' is already in line 2
        port: 7;---;verbose: true | line 3: a second YAML document
        port: &p 7;listen-host: *p | line 2: setting 'listen-host' is a YAML alias
        port: 7;listen-host: !prod | line 2: setting 'listen-host' is a YAML alias
        port: 7;listen-host: null | line 2: setting 'listen-host' is ambiguous
        port: 7;;prot: 7 | line 3: unknown setting 'prot'
        port: 7;store: [a] | line 2: setting 'store' must be a single value
        port: 7;store: a: b | line 2: not YAML
        port: 7;;verbose:true;store: a | line 3: not YAML: could not find expected ':'
        port: 7;;\t# comment | line 3: not YAML: found character '\\t(TAB)'
        port: 7;; verbose: true | line 3: not YAML
        port: 7;verbose: maybe | line 2: setting 'verbose': 'maybe' is neither true nor false
        port: 0x10 | line 1: setting 'port': '0x10' is not a whole decimal number
        port: 7;store: caf\u00e9 | line 2: not UTF-8
        """)
    void aRefusalNamesTheLineAndTheCause(String lines, String start) throws IOException {
        Path file =
                Files.writeString(file(""), lines.replace(';', '\n'), StandardCharsets.ISO_8859_1);
        var e =
                assertThrows(
                        ConfigException.class, () -> ConfigFile.load(file, Sample.class, Map.of()));
        assertTrue(String.valueOf(e.getMessage()).startsWith(file + ": " + start), e::getMessage);
    }

    @Test
    void aHugeFileIsRefused() throws IOException {
        Path file = file("");
        try (var sparse = new RandomAccessFile(file.toFile(), "rw")) {
            sparse.setLength(8 << 20);
        }
        var e = assertThrows(ConfigException.class, () -> ConfigFile.read(file));
        assertEquals(file + " has more than 1M", e.getMessage());
    }
}
