package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.check.SectorAccess;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.register.ValueRun;

/**
 * One operation of the simulated workload. It covers a run of sectors, and has one entry in the
 * history for each sector.
 */
final class SimOperation {
    enum Kind {
        READ,
        WRITE,
        TRIM,
        TRUNCATE,
        /** Another file gets the chunk too; nothing changes in this one. */
        CLONE,
        /** Starts a packer; nothing changes in the file. */
        PACK;

        /** Whether the client runs no other operation at the same time. */
        boolean isExclusive() {
            return this == TRUNCATE || this == CLONE || this == PACK;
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

    /** The lease grant under which the data was last sent, or 0 if it has not been sent. */
    long sentUnder;

    /** Whether an earlier attempt ended without a known outcome. */
    boolean unknown;

    boolean ended;

    /** Position of its chunk. Only hosts of a device use another one than the first. */
    int chunk;

    /** The value that a host has sent for this write. */
    @Nullable ValueRun sent;

    /**
     * Key ID of the chunk that received this value. Only a chunk over a new erasure-coded chunk
     * (pack) has a different one.
     */
    long keyId;

    /** Whether a host's trim has found an existing chunk. A trim never creates one. */
    boolean metChunk;

    /** The inode's version under the lease of a read's last attempt. */
    long version;

    /** Start time, by the history's clock. */
    long begunAt;

    /** The values that a snapshot has so far. */
    final List<Long> cloned = new ArrayList<>();

    SimOperation(Kind kind, SectorRun run, long value) {
        this.kind = kind;
        this.run = run;
        this.value = value;
    }

    @Nullable Payload payload() {
        return kind == Kind.TRIM ? null : new SimPayload(value, run.count());
    }

    @Override
    public String toString() {
        return kind + " " + chunk + ":" + run + (kind == Kind.WRITE ? " " + value : "");
    }
}
