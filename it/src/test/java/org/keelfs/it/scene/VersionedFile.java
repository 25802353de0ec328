package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;

import java.util.Arrays;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * A file in the root directory that a scene overwrites with rising versions. Version N is N pages
 * of the byte N, so both the size and the contents show which version a mount sees.
 */
record VersionedFile(Name name, InodeId inode) {
    /** Creates and syncs version 1. */
    static VersionedFile create(MountHost mount, String name) {
        var process = mount.kernel().startProcess();
        try (Descriptor file = process.create(InodeId.ROOT, Name.of(name), OpenFlags.READ_WRITE)) {
            file.write(0, bytesOf(1), true);
            file.fsync(false);
            return new VersionedFile(Name.of(name), file.inode());
        }
    }

    static byte[] bytesOf(int version) {
        byte[] bytes = new byte[version * PAGE_BYTES];
        Arrays.fill(bytes, (byte) version);
        return bytes;
    }

    Descriptor open(MountHost mount, int flags) {
        return mount.kernel().startProcess().open(InodeId.ROOT, name, flags);
    }

    /** Overwrites the file in place, and syncs it. */
    void save(MountHost mount, int version) {
        try (Descriptor file = open(mount, OpenFlags.READ_WRITE)) {
            file.write(0, bytesOf(version), true);
            file.fsync(false);
        }
    }

    /** Asks only for the size, which a mount with a lease answers from its cache. */
    long versionAt(MountHost mount) {
        return mount.kernel().startProcess().stat(inode).size() / PAGE_BYTES;
    }

    void assertHas(MountHost mount, int version) {
        try (Descriptor file = open(mount, OpenFlags.READ_ONLY)) {
            byte[] found = file.read(0, (version + 1) * PAGE_BYTES);
            assertArrayEquals(bytesOf(version), found, "the bytes of " + name + " at " + mount);
        }
    }
}
