package org.keelfs.client.inode;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.cache.PrefetchWindow;
import org.keelfs.client.cache.PrefetchWindow.Batch;
import org.keelfs.client.cache.PrefetchWindow.Need;
import org.keelfs.client.cache.PrefetchWindow.Trail;
import org.keelfs.client.cache.PrefetchWindow.Use;
import org.keelfs.client.lease.Leases;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/**
 * Reacquires WRITE leases in batches for an application that writes to many open files, after
 * another mount has accessed them. Its {@link PrefetchWindow} runs over the writable handles rather
 * than over a directory, because the files may be spread over many directories, next to files that
 * other mounts write. Thread-safe.
 */
public final class HandlePrefetcher {
    private final Leases leases;
    private final Handles handles;
    private final InodeReader reader;
    private final PrefetchWindow window = new PrefetchWindow(Need.WRITE);
    private final Trail trail = new Trail();

    public HandlePrefetcher(Leases leases, Handles handles, InodeReader reader) {
        this.leases = leases;
        this.handles = handles;
        this.reader = reader;
    }

    /**
     * Called before an application writes through a handle. Blocks if it is worthwhile to acquire
     * many leases.
     */
    public void beforeWrite(Call call, InodeId inode, long handle) {
        Handles.FileHandle written = handles.file(handle);
        if (written == null) {
            return;
        }
        if (leases.holds(inode, LeaseMode.WRITE) || leases.holds(inode, LeaseMode.DIRECT)) {
            written.prefetchUnused = false;
            return;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        var use = new Use(trail, call.pid(), System.nanoTime(), false);
        Batch batch = window.onMiss(use, handle, handles.lastWritable());
        List<Map.Entry<Long, InodeId>> next =
                batch == null ? List.of() : handles.writableAfter(batch.after(), batch.entries());
        if (batch != null && !next.isEmpty()) {
            window.onFetched(batch, next.getLast().getKey());
            List<InodeId> wanted = takeWanted(next);
            if (!wanted.isEmpty()) {
                reader.acquireForWriting(wanted);
            }
        }
        written.prefetchUnused = false;
    }

    /**
     * Selects the files of a batch to prefetch. A file whose last prefetch went unused is skipped,
     * because another mount may be its writer.
     */
    private List<InodeId> takeWanted(List<Map.Entry<Long, InodeId>> batch) {
        List<InodeId> wanted = new ArrayList<>();
        for (Map.Entry<Long, InodeId> each : batch) {
            Handles.FileHandle open = handles.file(each.getKey());
            if (open != null && !open.prefetchUnused) {
                open.prefetchUnused = true;
                wanted.add(open.inode);
            }
        }
        return wanted;
    }
}
