package org.keelfs.client.inode;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.CallTrace;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.data.FileData;
import org.keelfs.client.lease.Leases;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/**
 * Caches the inodes whose lease has a shared mode (docs/design/sharing.md). Other mounts change
 * their times and counts without a recall, so they are kept apart from the ordinary cache, where an
 * upgrade of the lease would make them look current. What the lease does cover never changes while
 * it is held, because the server recalls it even for this mount's own commands. Thread-safe.
 */
public final class SharedInodes {
    /**
     * The permissions of a directory are fetched again after this time. The reply brings a READ
     * lease if the directory is no longer shared, so that the kernel can cache it again.
     */
    private static final long DIRECTORY_NS = 2_000_000_000L;

    private record CoveredDirectory(CachedInode inode, BooleanSupplier isHeld, long sinceNs) {
        boolean isValid() {
            return isHeld.getAsBoolean() && System.nanoTime() - sinceNs < DIRECTORY_NS;
        }
    }

    private final Map<InodeId, CoveredDirectory> directories = new ConcurrentHashMap<>();
    private final Map<InodeId, DirectFile> files = new ConcurrentHashMap<>();
    private final Leases leases;
    private final FileData data;

    SharedInodes(Leases leases, FileData data) {
        this.leases = leases;
        this.data = data;
    }

    /** Stores an inode whose lease the mount has just accepted. Runs on the event loop. */
    void learn(CachedInode granted) {
        InodeId inode = granted.attributes().inode();
        BooleanSupplier isHeld = leases.watchHeld(inode);
        if (leases.isSharedDirectory(inode)) {
            directories.put(inode, new CoveredDirectory(granted, isHeld, System.nanoTime()));
        } else if (file(inode) == null) {
            var file = new DirectFile(granted, isHeld, data.shared().noEpochs(inode));
            if (files.put(inode, file) instanceof DirectFile previous) {
                file.inherit(previous);
            }
        }
        trace(inode, leases.isSharedDirectory(inode) ? LeaseMode.PERMISSIONS : LeaseMode.DIRECT);
    }

    private static void trace(InodeId inode, LeaseMode mode) {
        if (CallTrace.PROCESS.isOn()) {
            CallTrace.PROCESS.add(
                    System.nanoTime(),
                    "lease",
                    mode.name(),
                    0,
                    Long.toUnsignedString(inode.value()),
                    "ok");
        }
    }

    /**
     * Returns the inode while a lease in a shared mode covers it, else null. Its times and its
     * count of blocks, and the link count of a directory, must not be shown to applications.
     */
    public @Nullable CachedInode cached(InodeId inode) {
        CachedInode known = null;
        if (directories.get(inode) instanceof CoveredDirectory directory && directory.isValid()) {
            known = directory.inode;
        } else if (file(inode) instanceof DirectFile file) {
            known = file.inode;
        }
        return known != null && leases.covers(inode, LeaseMode.PERMISSIONS) ? known : null;
    }

    /** Returns the state of the file's DIRECT lease, also during its recall, or null. */
    public @Nullable DirectFile file(InodeId inode) {
        return files.get(inode) instanceof DirectFile file && file.isHeld() ? file : null;
    }

    /** The files that have a DIRECT lease, or have had one that {@link #remove} has yet to see. */
    public Collection<DirectFile> files() {
        return List.copyOf(files.values());
    }

    /** Returns the state of the file's last DIRECT lease, even if that lease is lost, or null. */
    public @Nullable DirectFile last(InodeId inode) {
        return files.get(inode);
    }

    /** Forgets a DIRECT lease that has ended. */
    public void remove(DirectFile file) {
        files.remove(file.id(), file);
    }

    /**
     * Forgets what is no longer valid, and shows the rest to {@code keelfs trace}. Called about
     * every second.
     */
    public void sweep() {
        directories.values().removeIf(directory -> !directory.isValid());
        directories.keySet().forEach(directory -> trace(directory, LeaseMode.PERMISSIONS));
        files.values().stream()
                .filter(DirectFile::isHeld)
                .forEach(file -> trace(file.id(), LeaseMode.DIRECT));
    }
}
