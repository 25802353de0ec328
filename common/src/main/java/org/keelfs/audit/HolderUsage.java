package org.keelfs.audit;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.wire.proto.AuditProto.AuditAlert;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditUsage;

/**
 * What one holder of a certificate has done lately: the bytes of its records today, and its counts
 * of reads, removals and refusals. Lives for one record.
 */
final class HolderUsage {
    private static final long WINDOW_MS = 600_000;
    private static final int WINDOWS_PER_DAY = 144;

    /** Today and the week before. */
    private static final int DAYS = 8;

    /** An alert needs this many times the busiest window of the week, and more than this count. */
    private static final int FACTOR = 10;

    private static final long COUNT_MIN = 1_000;

    /**
     * The same on a holder's first day, when its usual counts are not known yet. Some copies of a
     * large source tree stay below it. Refusals are no ordinary work, and keep {@link #COUNT_MIN}.
     */
    private static final long FIRST_DAY_COUNT_MIN = 500_000;

    /** The server's reads and the mount's opens count apart: most files have both. */
    private static final List<String> KINDS = List.of("reads", "opens", "removals", "refusals");

    private final long window;
    private final long firstWindow;
    private final long[] counts = new long[KINDS.size()];
    private final long[] peaks = new long[DAYS * KINDS.size()];
    private long bytes;
    private boolean shareAlertDue;

    HolderUsage(AuditUsage stored, long nowMs) {
        window = nowMs / WINDOW_MS;
        // A clock that was ahead must not prolong the first day.
        firstWindow =
                stored.getCountsCount() == 0 ? window : Math.min(window, stored.getFirstWindow());
        long day = window / WINDOWS_PER_DAY;
        long storedDay = stored.getWindow() / WINDOWS_PER_DAY;
        if (stored.getCountsCount() != counts.length || stored.getPeaksCount() != peaks.length) {
            return;
        }
        bytes = day == storedDay ? stored.getBytes() : 0;
        shareAlertDue = day == storedDay && stored.getShareAlertDue();
        // The peaks of today come first.
        int shift = Math.clamp(day - storedDay, 0, DAYS) * KINDS.size();
        for (int i = shift; i < peaks.length; i++) {
            peaks[i] = stored.getPeaks(i - shift);
        }
        for (int kind = 0; kind < counts.length; kind++) {
            if (window == stored.getWindow()) {
                counts[kind] = stored.getCounts(kind);
            } else if (shift < peaks.length) {
                peaks[shift + kind] = Math.max(peaks[shift + kind], stored.getCounts(kind));
            }
        }
    }

    /** Bytes of the holder's records in the main chain today. */
    long bytes() {
        return bytes;
    }

    /**
     * Whether to send the alert about the share now. The alert waits while the log has plenty of
     * room, because no entry is about to be dropped then.
     *
     * @param usedUp whether this record has used up the share, or its first half
     */
    boolean takeShareAlert(boolean usedUp, boolean logFills) {
        boolean due = shareAlertDue || usedUp;
        shareAlertDue = due && !logFills;
        return due && logFills;
    }

    /** Counts a record. Returns an alert for each count that has just become unusual. */
    List<AuditAlert> add(AuditStamp stamp, List<AuditEvent> events, long recordBytes) {
        bytes += recordBytes;
        long[] before = counts.clone();
        for (AuditEvent event : events) {
            int kind = kindOf(event);
            if (kind >= 0) {
                counts[kind] += 1 + event.getRepeats();
            } else if (event.getAction().equals("pack") && event.getErrno() == 0) {
                // A packer reads each file, and may pack thousands of them in its first night.
                int reads = KINDS.indexOf("reads");
                counts[reads] = Math.max(0, counts[reads] - 1 - event.getRepeats());
            }
        }
        List<AuditAlert> alerts = new ArrayList<>();
        long knownDays = (window - firstWindow) / WINDOWS_PER_DAY;
        for (int kind = 0; kind < counts.length; kind++) {
            long usual = 0;
            for (int i = kind; i < peaks.length; i += KINDS.size()) {
                usual = Math.max(usual, peaks[i]);
            }
            boolean learns = knownDays == 0 && kind != KINDS.indexOf("refusals");
            long limit = Math.max((learns ? FIRST_DAY_COUNT_MIN : COUNT_MIN) + 1, FACTOR * usual);
            if (before[kind] < limit && counts[kind] >= limit) {
                String text =
                        "%s has %d %s within ten minutes, and had at most %d %s: keelfs audit show --user '%s' --since 10m"
                                .formatted(
                                        stamp.who(),
                                        counts[kind],
                                        KINDS.get(kind),
                                        usual,
                                        knownDays < DAYS - 1 ? "before" : "in the last week",
                                        stamp.who());
                alerts.add(
                        AuditChains.alert(
                                KINDS.get(kind) + ":" + stamp.who(), text, stamp.timeMs()));
            }
        }
        return alerts;
    }

    private static int kindOf(AuditEvent event) {
        if (event.getErrno() != 0) {
            return CommandTrail.isRefusal(event.getErrno()) ? KINDS.indexOf("refusals") : -1;
        }
        return switch (event.getAction()) {
            case "read" -> KINDS.indexOf("reads");
            case "open" -> KINDS.indexOf("opens");
            case "unlink", "rmdir" -> KINDS.indexOf("removals");
            case "rename" -> event.getDetail().isEmpty() ? -1 : KINDS.indexOf("removals");
            default -> -1;
        };
    }

    AuditUsage stored() {
        var out =
                AuditUsage.newBuilder()
                        .setWindow(window)
                        .setBytes(bytes)
                        .setFirstWindow(firstWindow)
                        .setShareAlertDue(shareAlertDue);
        for (long count : counts) {
            out.addCounts(count);
        }
        for (long peak : peaks) {
            out.addPeaks(peak);
        }
        return out.build();
    }
}
