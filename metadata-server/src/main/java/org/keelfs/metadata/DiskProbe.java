package org.keelfs.metadata;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.List;
import org.keelfs.base.StallWatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the latency of the server's disk by a small synced write. One thread probes, and any
 * thread reads.
 */
final class DiskProbe {
    private static final Logger LOG = LoggerFactory.getLogger(DiskProbe.class);

    /** Pause between two probes. */
    static final long PAUSE_MS = 1_000;

    /**
     * Number of consecutive probes that must be slow, because a single probe may hit a brief burst
     * of load.
     */
    private static final int PROBES = 3;

    private final Path file;
    private final ArrayDeque<Long> recentMs = new ArrayDeque<>(List.of(0L));
    private final StallWatch running = new StallWatch();
    private volatile long sustainedMs;

    DiskProbe(Path dataDir) {
        this.file = dataDir.resolve("probe");
    }

    void probe() {
        long beganNs = System.nanoTime();
        try (var _ = running.begin();
                var channel =
                        FileChannel.open(
                                file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            int _ = channel.write(ByteBuffer.allocate(1));
            channel.force(false);
        } catch (IOException e) {
            // A full or failed disk is detected elsewhere.
            LOG.debug("The latency of the disk is unknown", e);
        }
        recentMs.add((System.nanoTime() - beganNs) / 1_000_000);
        if (recentMs.size() > PROBES) {
            recentMs.remove();
        }
        sustainedMs = Collections.min(recentMs);
    }

    /**
     * The recent sync latency, or the time for which the current probe has been stalled if that is
     * longer.
     */
    int syncMs() {
        return Math.clamp(Math.max(sustainedMs, running.stalledMs()), 0, Integer.MAX_VALUE);
    }
}
