package org.keelfs.metadata.service;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.keelfs.base.ThrottledLog;
import org.keelfs.model.SessionId;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the free space on the disk that holds the metadata database. Mounts acknowledge most
 * operations before the server applies them, so the server cannot simply refuse them when the disk
 * fills up. Instead it keeps a reserve: mounts return ENOSPC once only the reserve is left, and
 * batches that add data have to wait once the reserve is nearly used up. Thread-safe.
 */
public final class ServerDisk {
    private static final Logger LOG = LoggerFactory.getLogger(ServerDisk.class);

    /** The last quarter of the reserve is for removals, and for RocksDB's compactions. */
    private static final int LAST_SHARE = 4;

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final Set<Long> heldBack = ConcurrentHashMap.newKeySet();
    private final FileStore disk;
    private final long totalBytes;
    private final long reserveBytes;

    /**
     * @param directory the server's directory, which must exist
     * @param reserveBytes free space that new directory entries may not use
     */
    public ServerDisk(Path directory, long reserveBytes) throws IOException {
        this.disk = Files.getFileStore(directory);
        this.totalBytes = disk.getTotalSpace();
        this.reserveBytes = reserveBytes;
    }

    public long totalBytes() {
        return totalBytes;
    }

    /** Free bytes, excluding the reserve. */
    public long freeBytes() {
        return Math.max(0, usableBytes() - reserveBytes);
    }

    /** Whether mounts must return ENOSPC for new directory entries and attributes. */
    public boolean isFull() {
        return freeBytes() == 0;
    }

    /**
     * Whether a batch has to wait for disk space. The mount has already acknowledged most commands
     * to its applications, so refusing them would lose them. The reserve absorbs the commands that
     * mounts accepted before they learned that the disk is full.
     */
    boolean holdsBack(SubmitRequest batch) {
        boolean waits =
                batch.getCommandsList().stream()
                                .anyMatch(
                                        c ->
                                                c.hasCreate()
                                                        || c.hasLink()
                                                        || c.hasSetXattr()
                                                        || c.hasClone())
                        && isNearlyExhausted();
        if (waits) {
            heldBack.add(batch.getSession());
        }
        return waits;
    }

    /** Whether a batch of this session has had to wait, and would still have to. */
    boolean holdsBack(SessionId session) {
        return heldBack.contains(session.value()) && isNearlyExhausted();
    }

    private boolean isNearlyExhausted() {
        boolean exhausted = usableBytes() < reserveBytes / LAST_SHARE;
        if (!exhausted) {
            heldBack.clear();
        }
        return exhausted;
    }

    private long usableBytes() {
        try {
            return disk.getUsableSpace();
        } catch (IOException e) {
            limited.say("space", "The disk of the database counts as full: " + e);
            return 0;
        }
    }
}
