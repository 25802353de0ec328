package org.keelfs.client.inode;

import java.util.List;
import java.util.Map;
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
 * Gets WRITE leases back for a program that writes to many open files, after another mount has
 * looked at them. The list of its {@link PrefetchWindow} is the writable handles, not a directory:
 * the files may lie in many directories, beside files that other mounts write. Thread-safe.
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

    /** A program writes through a handle. Waits when it is worth getting many leases. */
    public void beforeWrite(Call call, InodeId inode, long handle) {
        if (leases.holds(inode, LeaseMode.WRITE) || handles.file(handle) == null) {
            return;
        }
        call.beforeWait();
        var use = new Use(trail, call.pid(), System.nanoTime(), false);
        Batch batch = window.onMiss(use, handle, handles.lastWritable());
        List<Map.Entry<Long, InodeId>> next =
                batch == null ? List.of() : handles.writableAfter(batch.after(), batch.entries());
        if (batch != null && !next.isEmpty()) {
            window.onFetched(batch, next.getLast().getKey());
            reader.acquireForWriting(next.stream().map(Map.Entry::getValue).toList());
        }
    }
}
