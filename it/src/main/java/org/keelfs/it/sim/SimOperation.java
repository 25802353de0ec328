package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.it.check.SectorAccess;
import org.keelfs.model.SectorRun;

/** One call of a workload: over a run, with one entry in the history for each sector. */
final class SimOperation {
    enum Kind {
        READ,
        WRITE,
        TRIM,
        TRUNCATE,
        /** Another file gets the chunk too; nothing changes in this one. */
        CLONE;

        /** Whether its client does nothing else meanwhile. */
        boolean isExclusive() {
            return this == TRUNCATE || this == CLONE;
        }

        /** Whether it stores something in the chunk that is there. */
        boolean stores() {
            return this == WRITE || this == TRIM;
        }
    }

    final Kind kind;
    final SectorRun run;
    final long value;
    final List<SectorAccess> entries = new ArrayList<>();
    int attempts;

    /** Lease under which its bytes last went out; 0 before. */
    long sentUnder;

    /** Whether an earlier attempt ended without a known outcome. */
    boolean unknown;

    boolean ended;

    SimOperation(Kind kind, SectorRun run, long value) {
        this.kind = kind;
        this.run = run;
        this.value = value;
    }

    @Override
    public String toString() {
        return kind + " " + run + (kind == Kind.WRITE ? " " + value : "");
    }
}
