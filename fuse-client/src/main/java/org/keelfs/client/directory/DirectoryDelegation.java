package org.keelfs.client.directory;

import java.util.Map;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when this mount takes over an existing directory, to create and remove names there
 * itself. This happens at the second change within a short time. The mount then gets the WRITE
 * lease and reads the names. Directories that it creates are its own from the start.
 *
 * <p>Busy mounts take time slices with a directory. Where a time slice has few changes, the server
 * decides them in fewer messages. So the mount pauses after such time slices. Guarded by itself,
 * never while waiting.
 */
public final class DirectoryDelegation {
    private static final Logger LOG = LoggerFactory.getLogger(DirectoryDelegation.class);

    /** Two changes within this time count as the beginning of many. */
    private static final long TOGETHER_NS = 2_000_000_000L;

    /** A program in a loop makes its next change within this time, also on a busy host. */
    private static final long NEXT_CHANGE_NS = 3_000_000;

    /**
     * A look at a directory this soon after a change is taken for the beginning of the next one.
     * The change itself may have waited for a time slice.
     */
    private static final long POLL_INTERVAL_NS = 50_000_000;

    /** A time slice with fewer changes is short: it did not pay for the move of the lease. */
    private static final int CHANGES_MIN = 4;

    /**
     * Short time slices in a row without a pause. The first time slices are short until the server
     * has noticed the contention.
     */
    private static final int SHORT_TIME_SLICES_FREE = 4;

    /** The first pause. It doubles with each further short time slice, up to 1.28 s. */
    private static final long PAUSE_NS = 10_000_000;

    private static final int DOUBLINGS_MAX = 7;

    /** Directories remembered; about 100 bytes each. */
    private static final int REMEMBERED_MAX = 10_000;

    /** Changes and time slices of this mount in one directory. */
    private static final class Seen {
        long lastChangeNs = Long.MIN_VALUE / 2;
        long pauseEndNs = Long.MIN_VALUE / 2;
        int changesInTimeSlice;
        int shortTimeSlices;

        /** Another mount has taken the directory away from this one. */
        boolean shared;
    }

    private final NamespaceWriter names;
    private final Leases leases;

    private final DirectoryOperations directories;
    private final Map<InodeId, Seen> seen = BoundedMap.fifo(REMEMBERED_MAX);

    public DirectoryDelegation(
            Leases leases, NamespaceWriter writer, DirectoryOperations directories) {
        this.names = writer;
        this.leases = leases;
        this.directories = directories;
    }

    /**
     * Does all that may wait, before commands that change these directories. Takes them over where
     * that pays off.
     */
    public void beforeChange(Call call, InodeId one, InodeId other) {
        if (!names.hasRoom()) {
            call.beforeWait();
            names.awaitRoom();
        }
        beforeChange(call, one);
        if (!other.equals(one)) {
            beforeChange(call, other);
        }
    }

    /** Many changes of this directory are about to come. The first one takes it over. */
    public synchronized void expectChanges(InodeId directory) {
        seen.computeIfAbsent(directory, _ -> new Seen()).lastChangeNs = System.nanoTime();
    }

    /** Whether another mount keeps taking the directory after a few changes of this one. */
    public synchronized boolean isWatched(InodeId directory) {
        return seen.get(directory) instanceof Seen s
                && s.shortTimeSlices > SHORT_TIME_SLICES_FREE
                && System.nanoTime() - s.pauseEndNs < 0;
    }

    private void beforeChange(Call call, InodeId directory) {
        if (!names.isEnabled()) {
            return;
        }
        boolean owned = directories.isOwned(directory);
        if (!owned) {
            call.beforeWait();
            owned = isDue(directory, TOGETHER_NS, false) && takeOver(call, directory);
        }
        leases.expectUse(directory, NEXT_CHANGE_NS);
        synchronized (this) {
            Seen s = seen.computeIfAbsent(directory, _ -> new Seen());
            s.lastChangeNs = System.nanoTime();
            s.changesInTimeSlice += owned ? 1 : 0;
        }
    }

    /**
     * The kernel asks for the attributes of a directory and for a name before each change. A
     * request for READ would end the other mount's time slice at once. So a mount that takes time
     * slices asks for WRITE here.
     */
    public void beforeLook(Call call, InodeId directory) {
        if (!leases.covers(directory, LeaseMode.READ) && isDue(directory, POLL_INTERVAL_NS, true)) {
            call.beforeWait();
            boolean _ = takeOver(call, directory);
        }
    }

    private synchronized boolean isDue(
            InodeId directory, long changedWithinNs, boolean onlyIfShared) {
        Seen s = seen.get(directory);
        long now = System.nanoTime();
        return s != null
                && (s.shared || !onlyIfShared)
                && now - s.lastChangeNs <= changedWithinNs
                && now - s.pauseEndNs >= 0;
    }

    private boolean takeOver(Call call, InodeId directory) {
        if (directories.isKnownRefused(call, directory)) {
            return false;
        }
        try {
            directories.own(call, directory);
            return true;
        } catch (FsException e) {
            if (e.errno() == Errno.EIO || e.errno() == Errno.EINTR) {
                throw e; // The time of this call is over.
            }
            LOG.debug("{}: no directory delegation: {}", directory, e.getMessage());
            return false;
        } finally {
            leases.expectUse(directory, NEXT_CHANGE_NS);
        }
    }

    /** The mount returns a lease. */
    public synchronized void onReturned(InodeId inode, LeaseMode held) {
        Seen s = held == LeaseMode.WRITE ? seen.get(inode) : null;
        if (s == null) {
            return;
        }
        s.shared = true;
        s.shortTimeSlices =
                s.changesInTimeSlice >= CHANGES_MIN
                        ? 0
                        : Math.min(
                                s.shortTimeSlices + 1, SHORT_TIME_SLICES_FREE + DOUBLINGS_MAX + 1);
        s.changesInTimeSlice = 0;
        if (s.shortTimeSlices > SHORT_TIME_SLICES_FREE) {
            s.pauseEndNs =
                    System.nanoTime()
                            + (PAUSE_NS << (s.shortTimeSlices - SHORT_TIME_SLICES_FREE - 1));
        }
    }
}
