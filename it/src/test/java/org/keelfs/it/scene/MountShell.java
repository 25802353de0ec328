package org.keelfs.it.scene;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import org.keelfs.client.api.FileSystemStatistics;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SectorRun;

/** A process that works on whole files, given by their paths in the volume, as a shell would. */
record MountShell(UserProcess process) {
    static final int KIB = 1 << 10;

    /** The size of a chunk in the simulator, and of the largest request of the kernel. */
    static final int MIB = 1 << 20;

    /** Starts a process on the mount with this number, counted from 1. */
    static MountShell on(Simulation run, int mount) {
        return new MountShell(run.cluster().mounts().get(mount - 1).kernel().startProcess());
    }

    /** Random bytes that depend only on the seed. */
    static byte[] bytes(long seed, int length) {
        byte[] bytes = new byte[length];
        new SplittableRandom(seed).nextBytes(bytes);
        return bytes;
    }

    InodeId inode(String path) {
        return Objects.requireNonNull(process.resolve(path), path);
    }

    private InodeId parent(String path) {
        return path.contains("/") ? inode(path.substring(0, path.lastIndexOf('/'))) : InodeId.ROOT;
    }

    private static Name name(String path) {
        return Name.of(path.substring(path.lastIndexOf('/') + 1));
    }

    boolean exists(String path) {
        return process.resolve(path) != null;
    }

    InodeId mkdir(String path) {
        return process.mkdir(parent(path), name(path));
    }

    void rename(String from, String to) {
        process.rename(parent(from), name(from), parent(to), name(to), 0);
    }

    void remove(String path) {
        process.remove(parent(path), name(path), false);
    }

    /** Opens a file for reading and writing, and creates it if it does not exist. */
    Descriptor open(String path) {
        return exists(path)
                ? process.open(parent(path), name(path), OpenFlags.READ_WRITE)
                : process.create(parent(path), name(path), OpenFlags.READ_WRITE);
    }

    /** Writes into a file, which need not exist, and syncs it. */
    void write(String path, long offset, byte[] bytes) {
        try (Descriptor file = open(path)) {
            for (int at = 0; at < bytes.length; at += MIB) {
                byte[] part = Arrays.copyOfRange(bytes, at, Math.min(bytes.length, at + MIB));
                assertEquals(part.length, file.write(offset + at, part, true));
            }
            file.fsync(false);
        }
    }

    /** Appends to a file, which need not exist, and syncs it. */
    void append(String path, String text) {
        try (Descriptor file = open(path)) {
            file.append(process.stat(file.inode()).size(), text.getBytes(UTF_8));
            file.fsync(false);
        }
    }

    /** Copies a file as cp(1) does, so that both files share their chunks, and syncs the copy. */
    void copy(String from, String to) {
        try (Descriptor source = process.open(inode(from), OpenFlags.READ_ONLY);
                Descriptor target = open(to)) {
            long size = process.stat(source.inode()).size();
            assertEquals(size, target.copyFrom(source, 0, 0, size));
            target.fsync(false);
        }
    }

    byte[] read(String path, long offset, int length) {
        try (Descriptor file = process.open(parent(path), name(path), OpenFlags.READ_ONLY)) {
            var bytes = ByteBuffer.allocate(length);
            for (int at = 0; at < length; at += MIB) {
                bytes.put(file.read(offset + at, Math.min(MIB, length - at)));
            }
            return Arrays.copyOf(bytes.array(), bytes.position());
        }
    }

    byte[] read(String path) {
        return read(path, 0, (int) process.stat(inode(path)).size());
    }

    String text(String path) {
        return new String(read(path), UTF_8);
    }

    /** What df(1) shows. */
    long freeBytes() {
        FileSystemStatistics space = process.statfs(InodeId.ROOT);
        return space.blocksFree() * SectorRun.SECTOR_BYTES;
    }

    /** The sorted names in a directory. */
    List<String> list(String path) {
        return process.list(inode(path), false).stream()
                .map(entry -> entry.name().toString())
                .sorted()
                .toList();
    }
}
