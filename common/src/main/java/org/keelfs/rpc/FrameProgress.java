package org.keelfs.rpc;

/**
 * Detects that an incomplete frame is arriving slowly but is still making progress. Confined to the
 * event loop.
 */
final class FrameProgress {
    /** A frame that takes longer than this to arrive indicates a slow link. */
    private static final long SLOW_NS = 250_000_000;

    /**
     * Fewer bytes do not count as progress, because a peer could otherwise keep a frame open
     * forever by sending single bytes.
     */
    private static final int BYTES_MIN = 8 << 10;

    /** When the frame began or last made progress. */
    private long sinceNs;

    private int bytes;

    /** Starts tracking a new frame. */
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
