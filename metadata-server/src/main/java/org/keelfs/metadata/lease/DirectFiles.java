package org.keelfs.metadata.lease;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Clock;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * Decides when a file is leased in the mode DIRECT (docs/design/sharing.md). Entering and leaving
 * that mode each cost a seal of every chunk in use, and a single mount is faster under WRITE. The
 * mode is therefore used only while several mounts do direct I/O on the file, at least one of them
 * is writing, and no mount needs anything else. This is a heuristic, and a wrong guess costs only
 * performance. Confined to the service's executor.
 */
public final class DirectFiles {
    /** A write switches a file to DIRECT once its lease has changed hands this often. */
    static final int TURNS = 3;

    /** Requests further apart than this do not count as turns. */
    static final long WINDOW_NS = 2_000_000_000L;

    /** After a request that cannot use DIRECT has ended the mode, it stays off for this long. */
    static final long PAUSE_NS = 2_000_000_000L;

    /** DIRECT is recalled from a mount that has been its only holder for this long. */
    static final long ALONE_NS = 2_000_000_000L;

    /** DIRECT is recalled from all mounts if none has reported a write for this long. */
    static final long UNWRITTEN_NS = 5_000_000_000L;

    /** Files that are watched, at about 100 bytes each. */
    private static final int WATCHED_MAX = 10_000;

    private static final class DirectRequests {
        @Nullable SessionId last;
        int turns;
        long turnNs;
        long pausedUntilNs;

        DirectRequests(long nowNs) {
            turnNs = nowNs;
            pausedUntilNs = nowNs;
        }
    }

    /** When a file in the mode DIRECT last had several holders, and when it was last written. */
    private static final class Switched {
        long sharedNs;
        long writtenNs;

        Switched(long nowNs) {
            sharedNs = nowNs;
            writtenNs = nowNs;
        }

        boolean isWorthIt(long nowNs) {
            return nowNs - sharedNs <= ALONE_NS && nowNs - writtenNs <= UNWRITTEN_NS;
        }
    }

    private final Map<InodeId, DirectRequests> watched = BoundedMap.lru(WATCHED_MAX);

    private final Map<InodeId, Switched> switched = new LinkedHashMap<>();

    private final LeaseTable table;
    private final Clock clock;

    DirectFiles(LeaseTable table, Clock clock) {
        this.table = table;
        this.clock = clock;
    }

    /**
     * Counts a request that accepts DIRECT on a file that allows it, and returns whether it should
     * get that mode.
     *
     * @param starts whether the request is for a write that is worth switching the file
     */
    public boolean choose(SessionId session, InodeId file, boolean starts) {
        long nowNs = clock.nanoTime();
        DirectRequests requests = watched.computeIfAbsent(file, _ -> new DirectRequests(nowNs));
        if (nowNs - requests.turnNs > WINDOW_NS) {
            requests.turns = 0;
        }
        if (requests.last != null && !requests.last.equals(session)) {
            requests.turns = Math.min(requests.turns + 1, TURNS);
            requests.turnNs = nowNs;
        }
        requests.last = session;
        if (starts && requests.turns == TURNS && nowNs - requests.pausedUntilNs >= 0) {
            onSwitched(file);
        }
        return switched.containsKey(file);
    }

    /** Notes that a file has a DIRECT lease, or is about to get one. */
    public void onSwitched(InodeId file) {
        switched.computeIfAbsent(file, _ -> new Switched(clock.nanoTime()));
    }

    /** Notes a command that changes only the contents of an inode, such as a report of writes. */
    public void onWritten(InodeId inode) {
        if (switched.get(inode) instanceof Switched file) {
            file.writtenNs = clock.nanoTime();
        }
    }

    /** Notes a request for READ or WRITE, or a command, that recalls the file's DIRECT leases. */
    public void onOtherMode(InodeId file) {
        if (switched.remove(file) != null && watched.get(file) instanceof DirectRequests requests) {
            requests.pausedUntilNs = clock.nanoTime() + PAUSE_NS;
        }
    }

    /**
     * Ends the mode for the files that fewer than two mounts use, or that nobody writes.
     *
     * @param recall recalls the DIRECT leases of a file
     */
    void tick(Consumer<InodeId> recall) {
        long nowNs = clock.nanoTime();
        switched.forEach(
                (id, file) -> file.sharedNs = table.directHolders(id) > 1 ? nowNs : file.sharedNs);
        var ended =
                switched.entrySet().stream()
                        .filter(file -> !file.getValue().isWorthIt(nowNs))
                        .map(Map.Entry::getKey)
                        .toList();
        ended.forEach(switched::remove);
        ended.forEach(recall);
    }
}
