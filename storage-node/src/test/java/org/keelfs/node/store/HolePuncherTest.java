package org.keelfs.node.store;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class HolePuncherTest {
    @Test
    void oneFailureDoesNotEndAllPunching(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("segment"), "x".repeat(8192));
        var puncher = new HolePuncher();

        puncher.punch(file, -1, 4096); // EINVAL
        puncher.punch(file, 0, 4096);

        assertEquals(4096, Files.readString(file).indexOf('x'));
    }
}
