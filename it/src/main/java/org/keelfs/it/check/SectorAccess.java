package org.keelfs.it.check;

/**
 * One operation on one sector, as a client saw it. Values are numbers. 0 means zeros: never
 * written, trimmed or truncated.
 */
public final class SectorAccess {
    /** How the operation ended. */
    public enum Status {
        /** Completed successfully. */
        DONE,
        /**
         * No reply arrived, or an error left the outcome unknown: the operation may have taken
         * effect.
         */
        UNKNOWN,
        /** Certainly had no effect, or was a read that returned no value. */
        VOID
    }

    final int client;
    final int sector;
    final boolean write;
    final long invokedAt;
    long value;
    long endedAt = Long.MAX_VALUE;
    Status status = Status.UNKNOWN;

    /** Operation epoch of a write's last attempt; 0 before it was first sent. */
    long epoch;

    /** Whether a write was sent by a session that the server had already evicted. */
    boolean evicted;

    SectorAccess(int client, int sector, boolean write, long value, long invokedAt) {
        this.client = client;
        this.sector = sector;
        this.write = write;
        this.value = value;
        this.invokedAt = invokedAt;
    }

    @Override
    public String toString() {
        String what = (write ? "write " : "read  ") + value;
        String end = status == Status.DONE ? Long.toString(endedAt) : status.toString();
        return "sector %d client %d %s [%d, %s] epoch %d"
                .formatted(sector, client, what, invokedAt, end, epoch);
    }
}
