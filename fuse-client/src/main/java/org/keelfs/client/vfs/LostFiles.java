package org.keelfs.client.vfs;

import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.RestartProto.SpooledFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rescues dirty data that this mount could not write before it lost the file's lease (DESIGN,
 * "Leases"). Copies of the data are queued here, in bounded memory, until they can be stored in
 * lost+found. Thread-safe.
 */
public final class LostFiles {
    private static final Logger LOG = LoggerFactory.getLogger(LostFiles.class);

    /** 64 MiB of heap: a full write buffer of the usual size. */
    private static final int SECTORS_MAX = 16_384;

    private final MetadataCache cache;
    private final FileData data;
    private final Map<InodeId, Attributes> expected = new HashMap<>();
    private final Queue<LostFile> held = new ConcurrentLinkedQueue<>();
    private final BlockingQueue<LostFile> waiting = new LinkedBlockingQueue<>();

    /** Remaining capacity in sectors. It is zero for a client without lost+found. */
    private final AtomicInteger headroom = new AtomicInteger();

    /**
     * The dirty data of one file.
     *
     * @param known the last known attributes of the file, or null
     * @param sectors the sectors by offset; the last one is cut at the end of the file
     */
    public record LostFile(
            InodeId inode,
            @Nullable Attributes known,
            NavigableMap<Long, byte[]> sectors,
            Instant time) {}

    LostFiles(MetadataCache cache, FileData data) {
        this.cache = cache;
        this.data = data;
    }

    /** Learns the last known names and attributes of a file that an earlier process has written. */
    public synchronized void expect(SpooledFile file) {
        file.getNamesList().forEach(cache::sawAt);
        if (file.hasAttributes()) {
            expected.put(
                    new InodeId(file.getInode()), AttributesCodec.decode(file.getAttributes()));
        }
    }

    /** The files that are not released yet. */
    public List<LostFile> held() {
        return List.copyOf(held);
    }

    /** Keeps copies from now on. Called once. */
    public void begin() {
        headroom.set(SECTORS_MAX);
    }

    /**
     * Copies the data that a file loses with its WRITE lease. Never waits for I/O.
     *
     * @param whole whether the file's creation or truncation is lost, in which case the data
     *     already stored is lost too
     */
    synchronized void keep(InodeId inode, long size, boolean whole) {
        CachedInode cached = cache.inode(inode);
        Attributes known = cached == null ? expected.get(inode) : cached.attributes();
        if (known != null && known.linkCount() == 0) {
            return;
        }
        // Stored bytes are lost too if the server's size does not cover them.
        long from = known != null && known.size() < size ? known.size() : Long.MAX_VALUE;
        int sectorsMax = headroom.get();
        NavigableMap<Long, byte[]> sectors =
                data.copyDirty(inode, whole ? 0 : from, sectorsMax + 1);
        if (sectors.size() > sectorsMax) {
            LOG.error("{}: no space to keep its unsynced bytes for lost+found", inode);
            return;
        }
        sectors.tailMap(size, true).clear();
        if (!sectors.isEmpty()) {
            Map.Entry<Long, byte[]> last = sectors.lastEntry();
            sectors.put(
                    last.getKey(),
                    Arrays.copyOf(
                            last.getValue(),
                            (int) Math.min(last.getValue().length, size - last.getKey())));
            headroom.addAndGet(-sectors.size());
            var file = new LostFile(inode, known, sectors, Instant.now());
            held.add(file);
            waiting.add(file);
        }
    }

    /** Waits for the next file. The caller passes it to {@link #putBack} or {@link #release}. */
    public LostFile take() throws InterruptedException {
        return waiting.take();
    }

    /** Queues the file for another attempt, after all others. */
    public void putBack(LostFile file) {
        waiting.add(file);
    }

    /** Frees the capacity of a file that has been stored or abandoned. */
    public void release(LostFile file) {
        held.remove(file);
        headroom.addAndGet(file.sectors.size());
    }

    /**
     * Returns the bytes that are not released yet, in whole sectors. Valid only after {@link
     * #begin}.
     */
    public long heldBytes() {
        return (long) (SECTORS_MAX - headroom.get()) * SectorRun.SECTOR_BYTES;
    }

    /** The last known directories above a file, from the top down, without the root. */
    public List<InodeId> ancestors(InodeId inode) {
        var found = new LinkedHashSet<InodeId>();
        MetadataCache.LastSeen seen = cache.lastSeen(inode);
        while (seen != null) {
            InodeId parent = seen.parent();
            seen = cache.lastSeen(parent);
            // Outdated directory entries may form a cycle.
            if (seen != null && !found.add(parent)) {
                break;
            }
        }
        return List.copyOf(found.reversed());
    }
}
