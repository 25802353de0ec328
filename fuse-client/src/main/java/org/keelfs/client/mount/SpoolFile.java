package org.keelfs.client.mount;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.FsException;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.wire.proto.RestartProto.SpoolPart;

/**
 * A file in the directory "spool" of a mount's state directory (docs/design/restart.md). It is a
 * sequence of parts, each encrypted with a key of the volume and bound to its file and its
 * position.
 */
record SpoolFile(Path path, VolumeKeys keys) {
    private static final String SUFFIX = ".spool";
    private static final String UNFINISHED = ".new";
    private static final int PART_BYTES_MAX = 16 << 20;

    /** Receives the parts of a file in their order. */
    interface PartSink {
        void accept(SpoolPart part) throws IOException;
    }

    /** Produces the parts of a new file. */
    interface PartSource {
        void writeTo(PartSink sink) throws IOException;
    }

    /**
     * The complete files of a state directory, the oldest first. Deletes those of a killed writer.
     */
    static List<SpoolFile> all(Path stateDir, VolumeKeys keys) throws IOException {
        if (!Files.isDirectory(directory(stateDir))) {
            return List.of();
        }
        List<SpoolFile> complete = new ArrayList<>();
        try (Stream<Path> files = Files.list(directory(stateDir))) {
            for (Path file : files.sorted().toList()) {
                if (file.toString().endsWith(SUFFIX)) {
                    complete.add(new SpoolFile(file, keys));
                } else if (file.toString().endsWith(SUFFIX + UNFINISHED)) {
                    Files.deleteIfExists(file);
                }
            }
        }
        return complete;
    }

    private static Path directory(Path stateDir) {
        return stateDir.resolve("spool");
    }

    /**
     * Writes a file, which is durable on return, and never exists in part.
     *
     * @param key a {@link VolumeKeys#spoolKey}
     */
    static Path write(Path stateDir, byte[] key, PartSource parts) throws IOException {
        Path directory = Files.createDirectories(directory(stateDir));
        Path path =
                directory.resolve(System.currentTimeMillis() + "-" + UUID.randomUUID() + SUFFIX);
        Path unfinished = path.resolveSibling(path.getFileName() + UNFINISHED);
        try {
            try (var out = new DataOutputStream(new BufferedOutputStream(create(unfinished)))) {
                var count = new AtomicInteger();
                PartSink sink =
                        part -> {
                            byte[] bytes =
                                    VolumeKeys.encryptSpool(
                                            key,
                                            part.toByteArray(),
                                            associated(path, count.getAndIncrement()));
                            out.writeInt(bytes.length);
                            out.write(bytes);
                        };
                parts.writeTo(sink);
                sink.accept(SpoolPart.getDefaultInstance());
            }
            AtomicFile.fsync(unfinished);
            Files.move(unfinished, path, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(unfinished);
        }
        AtomicFile.fsync(directory);
        AtomicFile.fsync(stateDir);
        return path;
    }

    private static OutputStream create(Path file) throws IOException {
        return Channels.newOutputStream(
                Files.newByteChannel(
                        file,
                        Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                        PosixFilePermissions.asFileAttribute(
                                PosixFilePermissions.fromString("rw-------"))));
    }

    private static byte[] associated(Path path, int index) {
        return ("keelfs spool " + path.getFileName() + " " + index)
                .getBytes(StandardCharsets.UTF_8);
    }

    /**
     * Reads the parts that are intact, and returns whether all are.
     *
     * @throws IOException if none is, as in a file of another volume
     */
    boolean read(PartSink sink) throws IOException {
        int index = 0;
        int intact = 0;
        try (var in = new DataInputStream(new BufferedInputStream(Files.newInputStream(path)))) {
            for (; ; index++) {
                var bytes = new byte[Math.clamp(in.readInt(), 0, PART_BYTES_MAX)];
                in.readFully(bytes);
                if (decrypt(bytes, index) instanceof SpoolPart part) {
                    if (part.getPartCase() == SpoolPart.PartCase.PART_NOT_SET) {
                        return intact == index;
                    }
                    intact++;
                    sink.accept(part);
                }
            }
        } catch (EOFException e) {
            if (intact == 0) {
                throw new IOException("it is damaged or renamed, or belongs to another volume", e);
            }
            return false;
        }
    }

    private @Nullable SpoolPart decrypt(byte[] bytes, int index) throws IOException {
        try {
            return SpoolPart.parseFrom(keys.decryptSpool(bytes, associated(path, index)));
        } catch (FsException _) {
            return null;
        }
    }

    private Path claim() {
        return path.resolveSibling(path.getFileName() + ".claimed");
    }

    /** Notes that a process has begun to store this file, which no other may then do. */
    void onClaimed() throws IOException {
        Files.write(claim(), new byte[0]);
    }

    boolean isClaimed() {
        return Files.exists(claim());
    }

    void delete() throws IOException {
        Files.delete(path);
        Files.deleteIfExists(claim());
        AtomicFile.fsync(path.toAbsolutePath().resolveSibling(""));
    }
}
