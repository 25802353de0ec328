package org.keelfs.metadata.heal;

/** How far the present healing is: from its first move until nothing has to move. */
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

    /** Milliseconds since it began; 0: nothing has to move. */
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
