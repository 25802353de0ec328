package org.keelfs.client.mount;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.SecureRandom;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.wire.MessageLimits;

/**
 * The persistent identity of a mount, kept in its state directory and protected by a lock file. The
 * holder of the lock knows that any earlier process with this identity has exited, and may
 * therefore have that process's session evicted immediately (DESIGN, "Leases").
 */
final class MountIdentity implements AutoCloseable {
    private static final int ID_BYTES = MessageLimits.MOUNT_ID_BYTES_MAX;

    private final FileChannel channel;
    private final Path file;
    private final byte[] id;

    private MountIdentity(FileChannel channel, Path file) throws IOException {
        this.channel = channel;
        this.file = file;
        this.id = Files.exists(file) ? read(file) : make(file);
    }

    static MountIdentity take(Path stateDir) {
        try {
            Files.createDirectories(stateDir);
            FileChannel channel =
                    FileChannel.open(
                            stateDir.resolve("mount.lock"),
                            StandardOpenOption.CREATE,
                            StandardOpenOption.WRITE);
            if (!lock(channel)) {
                channel.close();
                throw new FsException(
                        Errno.EBUSY, stateDir + " is in use by another process of this mount");
            }
            return new MountIdentity(channel, stateDir.resolve("mount.id"));
        } catch (IOException e) {
            throw new FsException(
                    Errno.EIO,
                    "state directory " + stateDir + " cannot be used: " + e.getMessage());
        }
    }

    /**
     * Detaches the running process from the state directory. It keeps its identity and its session,
     * and the next process gets new ones.
     */
    static void disown(Path stateDir) throws IOException {
        // Delete the identity first. Otherwise the next holder of the lock would have this
        // identity's session evicted.
        Files.deleteIfExists(stateDir.resolve("mount.id"));
        Files.deleteIfExists(stateDir.resolve("mount.lock"));
    }

    private static boolean lock(FileChannel channel) throws IOException {
        try {
            @Nullable FileLock lock = channel.tryLock();
            return lock != null;
        } catch (OverlappingFileLockException e) {
            return false;
        }
    }

    private static byte[] read(Path file) throws IOException {
        byte[] id = HexFormat.of().parseHex(Files.readString(file).strip());
        return id.length == ID_BYTES ? id : make(file);
    }

    private static byte[] make(Path file) throws IOException {
        byte[] id = new byte[ID_BYTES];
        new SecureRandom().nextBytes(id);
        AtomicFile.write(
                file,
                HexFormat.of().formatHex(id).getBytes(StandardCharsets.US_ASCII),
                "rw-------");
        return id;
    }

    byte[] id() {
        return id.clone();
    }

    /**
     * Takes a new identity for this and later processes. The old one belongs to another live mount.
     */
    byte[] renew() {
        try {
            return make(file);
        } catch (IOException e) {
            throw new FsException(Errno.EIO, file + " cannot be written: " + e.getMessage());
        }
    }

    @Override
    public void close() {
        try {
            channel.close();
        } catch (IOException e) {
            throw new FsException(Errno.EIO, "the mount's lock could not be given back: " + e);
        }
    }
}
