package org.keelfs.rpc;

/** Notices that an incomplete frame arrives slowly. Confined to the event loop. */
final class FrameProgress {
    /** A frame that arrives for longer than this shows a slow link. */
    private static final long SLOW_NS = 250_000_000;

    /** Fewer bytes are no progress. Otherwise single bytes could keep a frame open for ever. */
    private static final int BYTES_MIN = 8 << 10;

    /** When the frame began or last made progress. */
    private long sinceNs;

    private int bytes;

    /** A frame begins. */
    void begin() {
        sinceNs = System.nanoTime();
        bytes = 0;
    }

    /** More bytes of the frame have arrived. Returns whether that counts as progress. */
    boolean add(int more) {
        bytes += more;
        if (bytes < BYTES_MIN || System.nanoTime() - sinceNs < SLOW_NS) {
            return false;
        }
        begin();
        return true;
    }
}
