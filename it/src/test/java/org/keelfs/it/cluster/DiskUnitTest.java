package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.cli.host.SystemdServices;
import org.keelfs.cli.output.CliException;

/** systemd reads the path of a disk as it was given. */
@Tag(Tags.WORKLOADS)
final class DiskUnitTest {
    @Test
    void aPathStaysText(@TempDir Path directory) throws Exception {
        String store = "/bob's disk/100%n/a\\tb/\"c\"/keelfs";
        Path unit = directory.resolve("disk.service");
        Files.writeString(
                unit, SystemdServices.dropIn(Path.of(store), "a:b") + "ExecStart=/bin/true\n");
        String dump =
                SystemdServices.command(
                        "env",
                        "SYSTEMD_LOG_LEVEL=debug",
                        "SYSTEMD_UNIT_PATH=" + directory,
                        "systemd-analyze",
                        "verify",
                        "--man=no",
                        "--recursive-errors=no",
                        unit.toString());
        assertTrue(dump.contains("RequiresMountsFor: " + store + " "), dump);
        assertTrue(dump.contains("ReadWritePaths: -" + store + "\n"), dump);
        // The dump quotes a command line for the shell.
        assertTrue(dump.contains(" \"" + store.replaceAll("[\\\\\"]", "\\\\$0") + "\"\n"), dump);
    }

    @Test
    void aLineEndIsRefused() {
        assertThrows(
                CliException.class, () -> SystemdServices.dropIn(Path.of("/a\nUser=root"), "a:b"));
    }
}
