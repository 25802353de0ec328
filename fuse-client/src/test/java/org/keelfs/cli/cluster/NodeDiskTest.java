package org.keelfs.cli.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.model.DiskClass;
import picocli.CommandLine.TypeConversionException;

final class NodeDiskTest {
    @TempDir Path disk;

    private static NodeDisk parse(Path argument) {
        return new NodeDisk.Converter().convert(argument.toString());
    }

    @Test
    void aClassFollowsTheLastColon() {
        assertEquals(new NodeDisk(disk, DiskClass.SSD), parse(Path.of(disk + ":SSD")));
        assertEquals(new NodeDisk(disk, null), parse(disk));
    }

    @Test
    void aDirectoryMayHaveAColonInItsName() throws IOException {
        Path plain = Files.createDirectory(disk.resolve("a"));
        Path colon = Files.createDirectory(Path.of(plain + ":ssd"));
        assertEquals(new NodeDisk(colon, null), parse(colon));
        assertEquals(new NodeDisk(colon, DiskClass.HDD), parse(Path.of(colon + ":hdd")));
    }

    @Test
    void aTypoIsNamed() {
        for (String suffix : List.of(":sdd", ":")) {
            var refused =
                    assertThrows(
                            TypeConversionException.class, () -> parse(Path.of(disk + suffix)));
            assertTrue(String.valueOf(refused.getMessage()).contains("is not a disk class"));
        }
    }

    @Test
    void aFileSystemWithoutABlockDeviceHasNoClass() {
        assertEquals(DiskClass.NONE, new NodeDisk(Path.of("/proc"), null).diskClass());
    }
}
