package org.keelfs.it.check;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.history.ObjectChecker;
import org.keelfs.it.history.RecordedCall;
import org.keelfs.it.history.RegisterModel;

/**
 * Records the sector reads and writes of all clients with their results, so that they can be
 * checked for linearizability. Snapshots are checked against the same history. Every event gets a
 * distinct logical time. Confined to one thread.
 */
public final class History {
    private final TreeMap<Integer, List<SectorAccess>> bySector = new TreeMap<>();
    private final TreeMap<Integer, TreeMap<Long, Long>> openedAt = new TreeMap<>();
    private final List<Cut> snapshots = new ArrayList<>();
    private final List<SnapshotReads> volumeSnapshots = new ArrayList<>();
    private long clock;

    /** A snapshot, with the value of each sector from 0 on. */
    private record Cut(long begunAt, long endedAt, List<Long> values) {}

    /** A client begins a write of this value (0: trim or truncation). */
    public SectorAccess invokeWrite(int client, int sector, long value) {
        return add(new SectorAccess(client, sector, true, value, ++clock));
    }

    /** A client begins a read. */
    public SectorAccess invokeRead(int client, int sector) {
        return add(new SectorAccess(client, sector, false, 0, ++clock));
    }

    private SectorAccess add(SectorAccess operation) {
        bySector.computeIfAbsent(operation.sector, _ -> new ArrayList<>()).add(operation);
        return operation;
    }

    /** The write's bytes are sent in this epoch. */
    public void sent(SectorAccess operation, long epoch) {
        operation.epoch = epoch;
    }

    /** Records that the write was sent by a session that the server had already evicted. */
    public void sentAfterEviction(SectorAccess operation) {
        operation.evicted = true;
    }

    /** A snapshot of the volume is made now. {@link #check} includes its reads. */
    public SnapshotReads volumeSnapshot(int number, long askedAt) {
        volumeSnapshots.add(new SnapshotReads(number, askedAt, ++clock));
        return volumeSnapshots.getLast();
    }

    /** Records that the write was acknowledged. */
    public void done(SectorAccess write) {
        end(write, SectorAccess.Status.DONE);
    }

    /** Records that the read returned this value. */
    public void done(SectorAccess read, long value) {
        read.value = value;
        end(read, SectorAccess.Status.DONE);
    }

    /**
     * Records an error that leaves the operation's outcome unknown. A write that was never sent had
     * no effect.
     */
    public void unknown(SectorAccess operation) {
        boolean open = operation.write && operation.epoch > 0;
        end(operation, open ? SectorAccess.Status.UNKNOWN : SectorAccess.Status.VOID);
    }

    private void end(SectorAccess operation, SectorAccess.Status status) {
        if (operation.endedAt == Long.MAX_VALUE) {
            operation.status = status;
            operation.endedAt = ++clock;
        }
    }

    /** The chunk of this sector is OPEN in this epoch for the first time. */
    public void opened(int sector, long epoch) {
        openings(sector).putIfAbsent(epoch, ++clock);
    }

    private TreeMap<Long, Long> openings(int sector) {
        return openedAt.computeIfAbsent(sector, _ -> new TreeMap<>());
    }

    /** The logical time. */
    public long now() {
        return ++clock;
    }

    /** A snapshot is complete, with these values of the sectors from 0 on. */
    public void snapshot(long begunAt, List<Long> values) {
        snapshots.add(new Cut(begunAt, ++clock, List.copyOf(values)));
    }

    /**
     * Checks every sector for strict linearizability: a write of unknown outcome that is not part
     * of the next opened epoch never happened. Returns a description of the violation, or null if
     * there is none.
     */
    public @Nullable String check() {
        for (var entry : bySector.entrySet()) {
            if (!isLinearizable(entry.getValue())) {
                return "sector "
                        + entry.getKey()
                        + " is not linearizable:\n"
                        + picture(entry.getKey());
            }
        }
        for (Cut snapshot : snapshots) {
            if (!isOneCut(snapshot)) {
                return snapshot + " is not a cut of the history:\n" + picture();
            }
        }
        for (SnapshotReads snapshot : volumeSnapshots) {
            if (snapshot.check(bySector) instanceof String broken) {
                return broken + "\n" + picture();
            }
        }
        return null;
    }

    private String picture() {
        return String.join("\n", bySector.keySet().stream().map(this::picture).toList());
    }

    private boolean isLinearizable(List<SectorAccess> ofSector) {
        var calls = relevant(ofSector).stream().map(this::call).toList();
        return ObjectChecker.check(new RegisterModel(0L), calls, 1) == null;
    }

    /**
     * Returns whether reading all sectors at a single instant during the snapshot could have
     * returned its values.
     */
    private boolean isOneCut(Cut snapshot) {
        for (long at = snapshot.endedAt; at >= snapshot.begunAt; at--) {
            int sector = 0;
            while (sector < snapshot.values.size() && couldRead(sector, snapshot, at)) {
                sector++;
            }
            if (sector == snapshot.values.size()) {
                return true;
            }
        }
        return false;
    }

    private boolean couldRead(int sector, Cut snapshot, long at) {
        var read = new SectorAccess(-1, sector, false, snapshot.values.get(sector), at);
        read.status = SectorAccess.Status.DONE;
        read.endedAt = at;
        var all = new ArrayList<>(bySector.getOrDefault(sector, List.of()));
        all.add(read);
        return isLinearizable(all);
    }

    /**
     * Drops operations without effect, and writes of unknown outcome whose value no client read.
     */
    private static List<SectorAccess> relevant(List<SectorAccess> all) {
        var read = new HashSet<Long>();
        for (SectorAccess operation : all) {
            if (!operation.write && operation.status == SectorAccess.Status.DONE) {
                read.add(operation.value);
            }
        }
        return all.stream()
                .filter(
                        o ->
                                o.status == SectorAccess.Status.DONE
                                        || (o.status == SectorAccess.Status.UNKNOWN
                                                && o.write
                                                && o.epoch > 0
                                                && read.contains(o.value)))
                .toList();
    }

    private RecordedCall call(SectorAccess operation) {
        boolean done = operation.status == SectorAccess.Status.DONE;
        String value = Long.toString(operation.value);
        return new RecordedCall(
                1,
                operation.client,
                !operation.write ? "read" : done ? "write" : RegisterModel.PERHAPS,
                "sector",
                List.of(value),
                operation.invokedAt,
                done ? operation.endedAt : latestEffect(operation),
                0,
                value,
                0);
    }

    private long latestEffect(SectorAccess operation) {
        var next = openings(operation.sector).higherEntry(operation.epoch);
        return next == null ? RecordedCall.NEVER : Math.max(next.getValue(), operation.invokedAt);
    }

    private String picture(int sector) {
        var text = new StringBuilder();
        bySector.getOrDefault(sector, List.of())
                .forEach(o -> text.append("  ").append(o).append('\n'));
        return text.append("  opened (epoch=time): ").append(openings(sector)).toString();
    }

    /** Returns the number of operations that completed successfully. */
    public int answered() {
        int count = 0;
        for (var operations : bySector.values()) {
            for (SectorAccess operation : operations) {
                count += operation.status == SectorAccess.Status.DONE ? 1 : 0;
            }
        }
        return count;
    }
}
