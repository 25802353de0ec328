package org.keelfs.client.block;

import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileLock;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.Blocker;
import org.keelfs.wire.proto.MetadataProto.ExplainRequest;

/**
 * An open device file with a flock(2) on it. The lock shows that the device is in use, and by whom.
 * It is held exclusively by a host that writes a single-host device, and by commands that change
 * any device.
 */
final class DeviceLock implements AutoCloseable {
    /** A holder that has missed two renewals is probably dead. */
    private static final long UNRESPONSIVE_MS = 5_000;

    /**
     * How long to wait for an unresponsive holder. The server evicts a dead holder sooner than
     * this.
     */
    private static final long EVICTION_NS = 30_000_000_000L;

    private static final long PAUSE_NS = 250_000_000;

    private final BlockParts parts;
    private final Call call;
    private final InodeId inode;
    private final long handle;

    /**
     * Opens and locks.
     *
     * @param name of the device, for messages
     * @param flags of open(2)
     * @throws FsException EBUSY that names the hosts with a lock
     */
    DeviceLock(
            BlockParts parts,
            Call call,
            String name,
            InodeId inode,
            int flags,
            FileLock.Type type) {
        this.parts = parts;
        this.call = call;
        this.inode = inode;
        this.handle = parts.files().open(call, inode, flags).handle();
        try {
            lock(name, type);
        } catch (FsException e) {
            close();
            throw e;
        }
    }

    private void lock(String name, FileLock.Type type) {
        long beganNs = System.nanoTime();
        while (!tryLock(type)) {
            List<Blocker> holders = holders(parts, inode);
            boolean lives =
                    holders.stream()
                            .anyMatch(
                                    one ->
                                            !one.getDisconnected()
                                                    && one.getSilentMs() < UNRESPONSIVE_MS);
            if (lives || System.nanoTime() - beganNs > EVICTION_NS) {
                String names =
                        holders.stream().map(Blocker::getHolder).collect(Collectors.joining(", "));
                throw new FsException(
                        Errno.EBUSY,
                        "%s is in use by %s"
                                .formatted(name, names.isEmpty() ? "another host" : names));
            }
            Poll.pause(Duration.ofNanos(PAUSE_NS));
        }
    }

    private boolean tryLock(FileLock.Type type) {
        try {
            var whole = new FileLock(true, type, 0, Long.MAX_VALUE, call.pid());
            parts.files().setLock(call, inode, handle, handle, whole, false);
            return true;
        } catch (FsException e) {
            if (e.errno() != Errno.EAGAIN) {
                throw e;
            }
            return false;
        }
    }

    /** The other sessions with a lock on a device. */
    static List<Blocker> holders(BlockParts parts, InodeId inode) {
        return parts.session()
                .call(
                        Rpcs.EXPLAIN,
                        id ->
                                ExplainRequest.newBuilder()
                                        .setSession(id)
                                        .setLocked(inode.value())
                                        .build())
                .getBlockersList();
    }

    InodeId inode() {
        return inode;
    }

    long handle() {
        return handle;
    }

    Attributes attributes() {
        return parts.files().getAttributes(call, inode).attributes();
    }

    /** Returns whether the lock was lost because its session ended. */
    boolean isLost() {
        try {
            parts.locks().check(handle);
            return false;
        } catch (FsException _) {
            return true;
        }
    }

    @Override
    public void close() {
        parts.files().release(call, inode, handle, handle, true);
    }
}
