package org.keelfs.it.sim;

import org.keelfs.it.sim.SimOperation.Kind;
import org.keelfs.model.SectorRun;

/** Chooses the operations of clients. */
final class Workload {
    private Workload() {}

    /** The next operation, by chance. */
    static SimOperation next(SimCluster cluster, boolean isHost) {
        var operation = choose(cluster, isHost);
        operation.chunk = isHost ? cluster.scheduler.below(cluster.options.chunks) : 0;
        operation.begunAt = cluster.history.now();
        return operation;
    }

    private static SimOperation choose(SimCluster cluster, boolean isHost) {
        var options = cluster.options;
        var scheduler = cluster.scheduler;
        int first = scheduler.below(options.sectors);
        var run = new SectorRun(first, 1 + scheduler.below(options.sectors - first));
        boolean calm = cluster.healed(); // after the healing, reads check the last state
        int roll = calm ? 100 : scheduler.below(100);
        for (Kind kind : Kind.values()) {
            int share =
                    options.shared ? shareOnDevice(options, kind, isHost) : share(options, kind);
            if (roll < share) {
                long value = kind == Kind.WRITE ? cluster.newValue() : 0;
                return new SimOperation(kind, kind.isExclusive() ? cluster.whole() : run, value);
            }
            roll -= share;
        }
        return new SimOperation(Kind.READ, run, 0);
    }

    /** Hosts write, and a mount takes snapshots. */
    private static int shareOnDevice(SimOptions options, Kind kind, boolean isHost) {
        if (isHost) {
            return kind.stores() ? share(options, kind) : 0;
        }
        return kind == Kind.CLONE
                ? options.copyPercent
                : kind == Kind.PACK ? options.packPercent : 0;
    }

    /** In percent. */
    private static int share(SimOptions options, Kind kind) {
        return switch (kind) {
            case WRITE -> options.writePercent;
            case TRIM -> options.trimPercent;
            case TRUNCATE -> options.truncatePercent;
            case CLONE -> options.copyPercent / 3;
            case PACK -> options.packPercent;
            case READ -> 0;
        };
    }
}
