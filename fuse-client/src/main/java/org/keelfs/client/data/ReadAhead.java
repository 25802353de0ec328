package org.keelfs.client.data;

/**
 * Decides how far to read ahead for a sequential reader. The window starts at one run, and doubles
 * up to a limit each time the reader has consumed it. The kernel sends several requests of one
 * stream at once, so they may arrive out of order. This class is pure arithmetic over sector
 * indexes.
 */
final class ReadAhead {
    /**
     * A long request within this distance of the stream's end still belongs to the stream, because
     * the kernel also reads ahead.
     */
    private static final int SLACK_SECTORS = 1024;

    private static final int LONG_REQUEST_SECTORS = 32;

    /** First window: one full run. */
    private static final int WINDOW_FIRST_SECTORS = RunSplitter.RUN_SECTORS_MAX;

    private final int usualSectors;
    private final int sectorsMax;

    /** The read-ahead state of one file. Guarded by the file's lock. */
    static final class Stream {
        /** Where a sequential reader would continue. */
        private long next;

        /** Everything before this sector index has been requested. */
        private long issuedEnd;

        private int window;

        /** How many runs must be in flight to keep the nodes busy. Set without the lock. */
        volatile int nodeRuns;

        /**
         * Position of the reader when the window last grew. The window doubles after the reader has
         * read all of it.
         */
        private long grownAt;

        /**
         * The sector index from which the nodes had no data, because of the end of the file or a
         * hole.
         */
        private long emptyFrom = Long.MAX_VALUE;

        /** Records that, according to the nodes, nothing is written from this sector index on. */
        void onEmpty(long from) {
            emptyFrom = Math.min(emptyFrom, from);
        }

        void reset() {
            next = 0;
            issuedEnd = 0;
            window = 0;
            emptyFrom = Long.MAX_VALUE;
        }
    }

    /** Sector indexes to fetch now. Empty when {@code from == end}. */
    record Window(long from, long end) {
        static final Window NONE = new Window(0, 0);

        boolean isEmpty() {
            return from >= end;
        }
    }

    /**
     * @param usualBytes the window grows up to this size, and further only if that is needed to
     *     keep the nodes busy
     * @param bytesMax the hard limit of the window
     */
    ReadAhead(long usualBytes, long bytesMax) {
        this.sectorsMax = (int) (bytesMax >> RunSplitter.SECTOR_SHIFT);
        this.usualSectors = Math.min(sectorsMax, (int) (usualBytes >> RunSplitter.SECTOR_SHIFT));
    }

    /** Records a read of {@code [from, end)}, and returns the sectors to read ahead. */
    Window onRead(Stream stream, long from, long end) {
        boolean isLong = end - from >= LONG_REQUEST_SECTORS;
        boolean near = Math.abs(from - stream.next) <= (isLong ? SLACK_SECTORS : 1);
        if (!near || (stream.window == 0 && from == 0 && !isLong)) {
            stream.next = end;
            stream.issuedEnd = end;
            stream.window = 0;
            stream.emptyFrom = Long.MAX_VALUE;
            return Window.NONE;
        }
        if (end <= stream.next && stream.window != 0) {
            return Window.NONE;
        }
        stream.next = Math.max(stream.next, end);
        stream.issuedEnd = Math.max(stream.issuedEnd, stream.next);
        if (stream.next > stream.emptyFrom) {
            stream.emptyFrom = Long.MAX_VALUE;
        }
        int windowMaxSectors =
                Math.clamp(
                        (long) stream.nodeRuns * RunSplitter.RUN_SECTORS_MAX,
                        usualSectors,
                        sectorsMax);
        if (stream.window == 0) {
            stream.window = Math.min(windowMaxSectors, WINDOW_FIRST_SECTORS);
            stream.grownAt = stream.next;
        } else if (stream.next - stream.grownAt >= stream.window) {
            stream.window = Math.min(windowMaxSectors, 2 * stream.window);
            stream.grownAt = stream.next;
        }
        return advance(stream);
    }

    private static Window advance(Stream stream) {
        long target = Math.min(stream.next + stream.window, stream.emptyFrom);
        // Fetch only whole runs, because many small fetches would cost more than waiting for a
        // full one.
        target -= target % RunSplitter.RUN_SECTORS_MAX;
        if (target <= stream.issuedEnd) {
            return Window.NONE;
        }
        var window = new Window(stream.issuedEnd, target);
        stream.issuedEnd = target;
        return window;
    }
}
