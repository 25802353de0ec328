package org.keelfs.metadata.heal;

/**
 * The progress of the current healing, counted from its first move until nothing is left to move.
 */
public final class HealingProgress {
    private boolean running;
    private long beganNs;
    private long chunks;
    private long bytes;

    /** A move begins. */
    void begin(long nowNs) {
        if (!running) {
            running = true;
            beganNs = nowNs;
            chunks = 0;
            bytes = 0;
        }
    }

    void onMoved(long copiedBytes) {
        chunks++;
        bytes += copiedBytes;
    }

    /** Nothing has to move any more. */
    void end() {
        running = false;
    }

    /** Milliseconds since the healing began, or 0 if nothing has to move. */
    public long ms(long nowNs) {
        return running ? Math.max(1, (nowNs - beganNs) / 1_000_000) : 0;
    }

    /** Chunks that were moved. */
    public long chunks() {
        return chunks;
    }

    /** Bytes that were copied. */
    public long bytes() {
        return bytes;
    }
}
