package org.keelfs.node.heal;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The scrubber's progress, which a small file preserves across restarts. If the file is lost, the
 * scrubber reads everything again.
 *
 * @param beganMs start of the current or last round, in milliseconds since 1970
 * @param endedMs end of the last complete round; 0 if there was none
 * @param lastChunk all chunks up to this id have been read in the current round; 0 between rounds
 */
record ScrubProgress(long beganMs, long endedMs, long lastChunk) {
    private static final Logger LOG = LoggerFactory.getLogger(ScrubProgress.class);

    static final ScrubProgress NONE = new ScrubProgress(0, 0, 0);

    /**
     * The minimum rate, at which a small store is read in minutes and its disk then rests until the
     * next round.
     */
    static final long BYTES_PER_SECOND_MIN = 4 << 20;

    /**
     * An overdue round spreads its remaining work over this time, so that it does not overload the
     * disk.
     */
    private static final long LATE_MS = TimeUnit.DAYS.toMillis(1);

    /** Whether a round is under way. */
    boolean isUnderWay() {
        return beganMs > endedMs;
    }

    /** Milliseconds until the next round. A clock that was set back does not delay it. */
    long pauseMs(long periodMs, long nowMs) {
        boolean due = isUnderWay() || beganMs > nowMs;
        return due ? 0 : Math.max(0, beganMs + periodMs - nowMs);
    }

    /** The progress when a round begins or goes on. */
    ScrubProgress begun(long nowMs) {
        return isUnderWay() && beganMs <= nowMs
                ? this
                : new ScrubProgress(nowMs, Math.min(endedMs, nowMs - 1), 0);
    }

    /** The progress after this chunk. */
    ScrubProgress past(long chunk) {
        return new ScrubProgress(beganMs, endedMs, chunk);
    }

    /** The progress after all chunks. */
    ScrubProgress ended(long nowMs) {
        return new ScrubProgress(beganMs, Math.max(nowMs, beganMs), 0);
    }

    /**
     * Returns the rate at which the round will finish on time.
     *
     * @param leftBytes bytes that remain to be read in this round
     * @param periodMs duration of one round
     */
    long bytesPerSecond(long leftBytes, long periodMs, long nowMs) {
        long leftMs = Math.max(beganMs + periodMs - nowMs, LATE_MS);
        return Math.max(BYTES_PER_SECOND_MIN, leftBytes / TimeUnit.MILLISECONDS.toSeconds(leftMs));
    }

    /** Reads the file. If it is missing or invalid, a new round begins. */
    static ScrubProgress load(Path file) {
        try {
            String[] numbers = Files.readString(file).strip().split(" ", -1);
            return new ScrubProgress(
                    Long.parseLong(numbers[0]),
                    Long.parseLong(numbers[1]),
                    Long.parseLong(numbers[2]));
        } catch (NoSuchFileException _) {
            return NONE;
        } catch (IOException | NumberFormatException | ArrayIndexOutOfBoundsException e) {
            LOG.warn("{} is not readable, so everything is scrubbed again: {}", file, e.toString());
            return NONE;
        }
    }

    /** Replaces the file. */
    void save(Path file) {
        Path next = file.resolveSibling(file.getFileName() + ".new");
        try {
            Files.writeString(next, beganMs + " " + endedMs + " " + lastChunk + "\n");
            Files.move(next, file, StandardCopyOption.REPLACE_EXISTING);
        } catch (IOException e) {
            LOG.warn("the progress of the scrubber is not saved: {}", e.toString());
        }
    }
}
