package org.keelfs.cli.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.AtomicFile;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.config.ConfigException;
import org.keelfs.crypto.BackupKey;
import org.keelfs.crypto.GeneratedPassword;

final class BackupKeyOptionTest {
    @TempDir Path directory;

    private BackupKey read(String contents) throws IOException {
        Path file = directory.resolve("key");
        AtomicFile.write(file, contents.getBytes(StandardCharsets.UTF_8), "rw-------");
        var option = new BackupKeyOption();
        option.given = file;
        return Objects.requireNonNull(option.read(InstallPaths.of(directory)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"\uFEFFKEY\r\n", "KEY \n", "\tKEY", "KEY\nof the cluster in Oslo\n"})
    void aKeyIsReadAsAnEditorSavesIt(String contents) throws IOException {
        String key = GeneratedPassword.random();
        assertEquals(read(key).id(), read(contents.replace("KEY", key)).id());
    }

    @Test
    void aHugeFileIsRefused() {
        assertThrows(ConfigException.class, () -> read("x".repeat(2 << 20)));
    }
}
