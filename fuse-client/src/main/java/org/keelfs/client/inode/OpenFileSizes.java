package org.keelfs.client.inode;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lease.Leases;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/**
 * Keeps the kernel's size of open files from going stale. sendfile(2), splice(2),
 * copy_file_range(2) and mappings stop at that size without a request to the mount, so they would
 * never see what another host appends. Thread-safe; one round runs at a time.
 */
public final class OpenFileSizes {
    /**
     * With ticks a second apart this gives 3 s, for which NFS caches the attributes of a changing
     * file. Each refresh makes a writing host store its data.
     */
    private static final long INTERVAL_NS = 2_500_000_000L;

    /** Limits the load on the server. Further files get their turn in later rounds. */
    private static final int ROUND_MAX = 1_000;

    private final Leases leases;
    private final FileStates states;
    private final Handles handles;
    private final KernelCache kernel;
    private final Executor blocking;
    private final AtomicBoolean isRunning = new AtomicBoolean();
    private volatile long beganNs = System.nanoTime();

    /** Where the next round begins. */
    private volatile int next;

    public OpenFileSizes(
            Leases leases,
            FileStates states,
            Handles handles,
            KernelCache kernel,
            Executor blocking) {
        this.leases = leases;
        this.states = states;
        this.handles = handles;
        this.kernel = kernel;
        this.blocking = blocking;
    }

    /** Called about every second. Never waits. */
    public void tick() {
        if (System.nanoTime() - beganNs < INTERVAL_NS) {
            return;
        }
        beganNs = System.nanoTime();
        Map<InodeId, FileHandle> stale = new LinkedHashMap<>();
        handles.readable().filter(this::isStale).forEach(open -> stale.put(open.inode, open));
        if (!stale.isEmpty() && isRunning.compareAndSet(false, true)) {
            blocking.execute(() -> refreshAll(new ArrayList<>(stale.values())));
        }
    }

    private boolean isStale(FileHandle open) {
        return !open.inode.isInSnapshot()
                && states.ifPresent(open.inode) instanceof FileState state
                && state.inKernel.mayHaveOldSize();
    }

    private void refreshAll(List<FileHandle> files) {
        try {
            Collections.rotate(files, -next);
            int done = 0;
            // Without a server each refresh would keep its thread until the outage ends.
            while (done < Math.min(files.size(), ROUND_MAX) && leases.remainingNs() > 0) {
                refresh(files.get(done++));
            }
            next = (next + done) % files.size();
        } finally {
            isRunning.set(false);
        }
    }

    private void refresh(FileHandle open) {
        if (states.ifPresent(open.inode) instanceof FileState state && state.handles.isOpen()) {
            // No host changes the size under DIRECT.
            boolean isDirect = leases.holds(open.inode, LeaseMode.DIRECT);
            BooleanSupplier isUnchanged =
                    leases.watch(open.inode, isDirect ? LeaseMode.DIRECT : LeaseMode.READ);
            state.inKernel.refreshSize(
                    isUnchanged, () -> kernel.refreshAttributes(open.inode, open.opener));
        }
    }
}
