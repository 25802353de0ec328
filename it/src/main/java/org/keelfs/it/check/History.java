package org.keelfs.it.check;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.history.ObjectChecker;
import org.keelfs.it.history.RecordedCall;
import org.keelfs.it.history.RegisterModel;

/** The calls of all clients with their answers. Logical times never tie. Confined to one thread. */
public final class History {
    private final TreeMap<Integer, List<SectorAccess>> bySector = new TreeMap<>();
    private final TreeMap<Long, Long> openedAt = new TreeMap<>();
    private long clock;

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

    /** The write is answered. */
    public void done(SectorAccess write) {
        end(write, SectorAccess.Status.DONE);
    }

    /** The read is answered with this value. */
    public void done(SectorAccess read, long value) {
        read.value = value;
        end(read, SectorAccess.Status.DONE);
    }

    /**
     * Answered with an error that leaves the outcome open. A write that was never sent had no
     * effect.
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

    /** The chunk is OPEN in this epoch for the first time. */
    public void opened(long epoch) {
        openedAt.putIfAbsent(epoch, ++clock);
    }

    /**
     * Checks every sector for strict linearizability: a write of unknown outcome that is not part
     * of the next opened epoch never happened. Returns a picture of the failure, or null.
     */
    public @Nullable String check() {
        for (var entry : bySector.entrySet()) {
            var calls = relevant(entry.getValue()).stream().map(this::call).toList();
            if (ObjectChecker.check(new RegisterModel(0L), calls, 1) != null) {
                return picture(entry.getKey());
            }
        }
        return null;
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
        var next = openedAt.higherEntry(operation.epoch);
        return next == null ? RecordedCall.NEVER : Math.max(next.getValue(), operation.invokedAt);
    }

    private String picture(int sector) {
        var text = new StringBuilder("sector " + sector + " is not linearizable:\n");
        bySector.getOrDefault(sector, List.of())
                .forEach(o -> text.append("  ").append(o).append('\n'));
        return text.append("  opened (epoch=time): ").append(openedAt).toString();
    }

    /** Number of operations that were answered. */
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
