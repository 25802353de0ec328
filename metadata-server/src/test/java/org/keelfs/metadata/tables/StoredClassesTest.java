package org.keelfs.metadata.tables;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.transaction.RaiseFormatTransaction;
import org.keelfs.model.DiskClass;
import org.keelfs.model.InodeId;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeClasses;
import org.keelfs.schema.VolumeRow;

final class StoredClassesTest {
    private final Tables tables = new StoredTables(new MemoryKeys());

    @Test
    void classesWaitForTheFormatSwitch() {
        assertEquals(
                Errno.EBUSY,
                assertThrows(FsException.class, () -> MetadataFormat.requireDiskClasses(tables))
                        .errno());
        boolean _ = new RaiseFormatTransaction().apply(tables);
        assertDoesNotThrow(() -> MetadataFormat.requireDiskClasses(tables));
    }

    @Test
    void otherChangesOfAVolumeKeepItsClasses() {
        var classes = new VolumeClasses(DiskClass.NVME, DiskClass.SSD, DiskClass.HDD);
        tables.putVolume(
                new VolumeRow(1, "v", 1 << 20, 3, new byte[0], InodeId.ROOT)
                        .withClasses(classes)
                        .withKeyring(new byte[1])
                        .withReplicas(2, List.of())
                        .resized());
        assertEquals(classes, tables.volumes().getFirst().classes());
    }
}
