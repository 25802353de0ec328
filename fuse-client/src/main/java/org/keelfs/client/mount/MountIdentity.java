package org.keelfs.client.mount;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.wire.MessageLimits;

/**
 * The persistent identity of a mount, kept in its state directory and protected by a lock file. The
 * holder of the lock knows that any earlier process with this identity has exited, and may
 * therefore have that process's session evicted immediately (DESIGN, "Leases"). A successor gets
 * the identity from the mount's record instead, because its predecessor may still hold the lock.
 * Guarded by its own monitor.
 */
final class MountIdentity implements AutoCloseable {
    private static final int ID_BYTES = MessageLimits.MOUNT_ID_BYTES_MAX;

    private final Path file;
    private byte[] id = random();
    private MountRecord record = MountRecord.NONE;

    /** The lock file. Commands find the state directory of a process by this open file. */
    private @Nullable FileChannel channel;

    private boolean isLocked;

    private MountIdentity(Path stateDir) throws IOException {
        Files.createDirectories(stateDir);
        this.file = stateDir.resolve("mount.id");
    }

    /**
     * Opens the lock file only when it is needed, because closing it releases all locks of the
     * process.
     */
    private synchronized FileChannel channel() throws IOException {
        if (channel == null) {
            channel =
                    FileChannel.open(
                            file.resolveSibling("mount.lock"),
                            StandardOpenOption.CREATE,
                            StandardOpenOption.WRITE);
        }
        return channel;
    }

    /**
     * Returns the identity for the trial session of a successor. All successors of a mount have the
     * same one, so that the server evicts the trial session of one that was killed.
     */
    static MountIdentity forTrial(Path stateDir, MountRecord record) {
        try {
            var identity = new MountIdentity(stateDir);
            record.peek()
                    .of(Fact.Identity.class)
                    .findFirst()
                    .ifPresent(
                            real -> identity.inherit(new Fact.Identity(~real.high(), ~real.low())));
            return identity;
        } catch (IOException e) {
            throw unusable(stateDir, e);
        }
    }

    /** Locks a state directory, and takes its identity. */
    static MountIdentity take(Path stateDir) {
        try {
            var identity = new MountIdentity(stateDir);
            if (!identity.tryLock()) {
                identity.close();
                throw new FsException(
                        Errno.EBUSY, stateDir + " is in use by another process of this mount");
            }
            identity.readOrWrite();
            return identity;
        } catch (IOException e) {
            throw unusable(stateDir, e);
        }
    }

    private static FsException unusable(Path stateDir, IOException e) {
        return new FsException(
                Errno.EIO, "state directory " + stateDir + " cannot be used: " + e.getMessage());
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

    private synchronized boolean tryLock() throws IOException {
        try {
            isLocked = channel().tryLock() != null;
        } catch (OverlappingFileLockException _) {
            isLocked = false;
        }
        return isLocked;
    }

    private synchronized void readOrWrite() throws IOException {
        byte[] stored = read();
        if (stored.length == ID_BYTES) {
            id = stored;
        } else {
            write();
        }
    }

    private byte[] read() throws IOException {
        return Files.exists(file)
                ? HexFormat.of().parseHex(Files.readString(file).strip())
                : new byte[0];
    }

    private static byte[] random() {
        byte[] id = new byte[ID_BYTES];
        new SecureRandom().nextBytes(id);
        return id;
    }

    private void write() throws IOException {
        AtomicFile.write(
                file,
                HexFormat.of().formatHex(id).getBytes(StandardCharsets.US_ASCII),
                "rw-------");
    }

    /**
     * Makes the next mount take another identity, so that it does not have this one's session
     * evicted.
     */
    synchronized void leaveSession() throws IOException {
        if (Arrays.equals(read(), id)) {
            Files.delete(file);
        }
    }

    /** Does the same for the identity of a previous process. */
    static void leaveSession(Path stateDir, Fact.Identity fact) throws IOException {
        var identity = new MountIdentity(stateDir);
        identity.inherit(fact);
        identity.leaveSession();
    }

    synchronized byte[] id() {
        return id.clone();
    }

    /** Keeps this identity and all later ones in the mount's record. */
    synchronized void keepIn(MountRecord kept) {
        record = kept;
        record.add(fact());
    }

    private Fact.Identity fact() {
        var bytes = ByteBuffer.wrap(id);
        return new Fact.Identity(bytes.getLong(), bytes.getLong());
    }

    /** Takes the identity of the previous process. */
    synchronized void inherit(Fact.Identity fact) {
        id = ByteBuffer.allocate(ID_BYTES).putLong(fact.high()).putLong(fact.low()).array();
    }

    /**
     * Locks the state directory for an inherited identity, unless it now belongs to a newer mount.
     *
     * @return false while the previous process holds the lock
     */
    synchronized boolean tryLockInherited() throws IOException {
        if (Arrays.equals(read(), id)) {
            return tryLock();
        }
        return true;
    }

    /**
     * Takes a new identity for this and later processes. The old one belongs to another live mount.
     */
    synchronized byte[] renew() {
        Fact.Identity old = fact();
        id = random();
        record.replace(old, fact());
        try {
            if (isLocked) {
                write();
            }
            return id();
        } catch (IOException e) {
            throw new FsException(Errno.EIO, file + " cannot be written: " + e.getMessage());
        }
    }

    @Override
    public synchronized void close() {
        try {
            if (channel != null) {
                channel.close();
            }
        } catch (IOException e) {
            throw new FsException(Errno.EIO, "the mount's lock could not be given back: " + e);
        }
    }
}
