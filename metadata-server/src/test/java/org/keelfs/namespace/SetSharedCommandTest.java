package org.keelfs.namespace;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.model.SectorRun.SECTOR_BYTES;

import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;

/** The flag of a shared block device, and the commands that a device refuses. */
class SetSharedCommandTest extends NamespaceFixture {
    private InodeId fileOf(String name, long size) {
        InodeId file = file(name);
        done(truncate(file, size));
        return file;
    }

    private InodeId device() {
        InodeId device = fileOf("device", CHUNK_BYTES);
        done(new SetSharedCommand(device, true, 0));
        return device;
    }

    @Test
    void theFlagComesAndGoesWithANewVersionAndTheSameSize() {
        InodeId file = fileOf("f", CHUNK_BYTES);
        for (boolean shared : new boolean[] {true, false}) {
            long version = attributes(file).version();
            done(new SetSharedCommand(file, shared, 7));
            Attributes after = attributes(file);
            assertEquals(shared, after.isSharedDevice());
            assertTrue(after.version() > version, "mounts drop their caches");
            assertEquals(CHUNK_BYTES, after.size());
            assertEquals(7, after.allocatedSectors());
        }
    }

    /** The hosts of a shared device do not report their sectors. */
    @Test
    void theCountOfASharedDeviceCannotBeConfirmed() {
        InodeId device = device();
        done(new WriteBackCommand(device, 0, 0, 0, 0, false, 0, new SectorCount(0, true)));
        assertFalse(tables.inode(device).hasXattrBit(InodeRow.SECTORS_CONFIRMED));
    }

    @Test
    void onlyARegularFileOfWholeSectorsBecomesADevice() {
        refused(Errno.EINVAL, new SetSharedCommand(directory(InodeId.ROOT, "d"), true, 0));
        refused(Errno.EINVAL, new SetSharedCommand(made(symlink("s", SECTOR_BYTES - 1)), false, 0));
        refused(Errno.EINVAL, new SetSharedCommand(fileOf("odd", SECTOR_BYTES + 1), true, 0));
        refused(Errno.EINVAL, new SetSharedCommand(fileOf("f", SECTOR_BYTES), true, -1));
    }

    @Test
    void onlyTheOwnerAndRootChangeTheFlag() {
        caller = ALICE;
        InodeId device = device();
        done(chmod(device, 0666));
        caller = BOB;
        refused(Errno.EPERM, new SetSharedCommand(device, false, 0));
        caller = Caller.ROOT;
        done(new SetSharedCommand(device, false, 0));
    }

    @Test
    void anImmutableOrAppendOnlyFileIsRefused() {
        InodeId file = fileOf("f", CHUNK_BYTES);
        for (int flag : new int[] {InodeEdit.IMMUTABLE, InodeEdit.APPEND_ONLY}) {
            done(setFlags(file, flag));
            refused(Errno.EPERM, new SetSharedCommand(file, true, 0));
        }
    }

    @Test
    void chattrNeitherSetsNorClearsTheFlag() {
        InodeId device = device();
        var _ = run(setFlags(device, 0));
        assertTrue(attributes(device).isSharedDevice());
        InodeId file = fileOf("f", CHUNK_BYTES);
        var _ = run(setFlags(file, Attributes.SHARED_DEVICE));
        assertFalse(attributes(file).isSharedDevice());
    }

    @Test
    void aDeviceOnlyGrowsByWholeSectors() {
        InodeId device = device();
        refused(Errno.EPERM, truncate(device, CHUNK_BYTES - SECTOR_BYTES));
        refused(Errno.EPERM, truncate(device, CHUNK_BYTES + 1));
        done(truncate(device, CHUNK_BYTES + SECTOR_BYTES));
    }

    @Test
    void aDeviceIsTheSourceOfACloneButNeverItsTarget() {
        InodeId device = device();
        InodeId file = fileOf("f", CHUNK_BYTES);
        refused(Errno.EPERM, new CloneCommand(file, device, 0, 0, 1, CHUNK_BYTES, 0, false));
        done(new CloneCommand(device, file, 0, 0, 1, CHUNK_BYTES, 0, false));
    }

    @Test
    void aChunkInASharedEpochIsNotCloned() {
        InodeId device = device();
        tables.putChunk(tables.chunk(putReadChunk(device, 0)).withLastWriter(ChunkRow.SHARED));
        refused(Errno.EAGAIN, new CloneCommand(device, file("f"), 0, 0, 1, CHUNK_BYTES, 0, false));
    }
}
