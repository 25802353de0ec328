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

/** The free space on the disk of the database. Thread-safe. */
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
     * @param directory of the server; it exists
     * @param reserveBytes free space that no new name may use
     */
    public ServerDisk(Path directory, long reserveBytes) throws IOException {
        this.disk = Files.getFileStore(directory);
        this.totalBytes = disk.getTotalSpace();
        this.reserveBytes = reserveBytes;
    }

    public long totalBytes() {
        return totalBytes;
    }

    /** Free bytes without the reserve. */
    public long freeBytes() {
        return Math.max(0, usableBytes() - reserveBytes);
    }

    /** Whether mounts must answer ENOSPC for new names and attributes. */
    public boolean isFull() {
        return freeBytes() == 0;
    }

    /**
     * Whether a batch has to wait. A mount has answered most commands already, so a refusal would
     * lose them. The reserve takes what mounts decided before they learned that the disk is full.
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
