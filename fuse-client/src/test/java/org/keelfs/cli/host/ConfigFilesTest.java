package org.keelfs.cli.host;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.config.ConfigException;
import org.keelfs.config.ConfigFile;

/** Commands read a configuration file as its server does, however an administrator edits it. */
final class ConfigFilesTest {
    @TempDir Path directory;

    private ConfigFiles files;
    private Path node;

    @BeforeEach
    void prepare() throws IOException {
        files = new ConfigFiles(InstallPaths.of(directory));
        files.prepare();
        node = files.paths().config("node1");
    }

    private Path storeOf(String yaml) throws IOException {
        Files.writeString(node, yaml);
        return files.servers().getFirst().store();
    }

    @Test
    void aStoreIsFoundInEveryNotation() throws IOException {
        Path store = Path.of("/d/keelfs");
        assertEquals(store, storeOf("data-dir: /d/keelfs # new\n"));
        assertEquals(store, storeOf("data-dir: \"/d/keelfs\" # new\n"));
        assertEquals(store, storeOf("data-dir: '/d/keelfs'\n"));
        assertEquals(store, storeOf("data-dir:\n  /d/keelfs\n"));
    }

    @Test
    void aQuotedPathIsReadAsItWasWritten() throws IOException {
        Path odd = Path.of("/d/a \"b\" \\c #d\n\u0085 \u2028 \u007f/keelfs");
        assertEquals(odd, storeOf("data-dir: " + ConfigFiles.quoted(odd)));
    }

    @Test
    void aBrokenFileIsRefused() {
        var refused = assertThrows(ConfigException.class, () -> storeOf("data-dir: \"/d/keelfs\n"));
        assertTrue(
                refused.getMessage().contains("node1.yaml: line 1: not YAML"), refused::getMessage);
    }

    @Test
    void aPortWithACommentIsNotFree() throws IOException {
        int port = files.freePort("127.0.0.1", 19_000);
        Files.writeString(node, "metrics-port: " + port + " # for Prometheus\n");
        assertNotEquals(port, files.freePort("127.0.0.1", port));
    }

    @Test
    void anAddressMayEndWithAColon() throws IOException {
        Files.writeString(node, new ConfigFiles.Metadata("2001:db8::", 7440).lines());
        assertEquals("2001:db8::", ConfigFile.read(node).get("metadata-host"));
    }

    @Test
    void aChangedPortKeepsTheRestOfTheFile() throws IOException {
        String yaml = "# \uD83D\uDE00 port: 1\nrack: port\n\"port\" : %s # open\nmetrics-port: 1\n";
        Files.writeString(node, yaml.formatted("'7450'"));
        var permissions = PosixFilePermissions.fromString("rw-r-----");
        Files.setPosixFilePermissions(node, permissions);
        ConfigFiles.changePort(node, "port", 20_001);
        ConfigFiles.changePort(node, "metadata-port", 20_002);
        assertEquals(yaml.formatted("20001"), Files.readString(node));
        assertEquals(permissions, Files.getPosixFilePermissions(node));
    }

    @Test
    void aSettingWithoutAValueGetsOneAfterAByteOrderMark() throws IOException {
        Files.writeString(node, "\uFEFFrack:\r\nport: 1\r\n");
        ConfigFiles.change(node, Map.of("rack", "a", "port", "2", "name", "b"));
        assertEquals(Map.of("rack", "a", "port", "2", "name", "b"), ConfigFile.read(node));
    }
}
