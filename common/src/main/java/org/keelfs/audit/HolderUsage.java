package org.keelfs.audit;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import org.keelfs.wire.proto.AuditProto.AuditAlert;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditUsage;

/**
 * Tracks the recent activity of one certificate holder, so that the audit log can enforce the
 * holder's daily share and raise an alert on unusual behaviour. It holds the size of today's
 * records, and the counts of reads, removals and refusals. An instance lives while one record is
 * appended.
 */
final class HolderUsage {
    private static final long WINDOW_MS = 600_000;
    private static final int WINDOWS_PER_DAY = 144;

    /** Today and the week before. */
    private static final int DAYS = 8;

    /**
     * An alert requires this many times the count of the week's busiest window, and also more than
     * {@code COUNT_MIN} events.
     */
    private static final int FACTOR = 10;

    private static final long COUNT_MIN = 1_000;

    /** Byte counts are stored only for this many of a holder's busiest uids. */
    private static final int UIDS_MAX = 64;

    /**
     * Reads seen by the server and opens reported by the mount are counted separately, because most
     * files have both.
     */
    private static final List<String> KINDS = List.of("reads", "opens", "removals", "refusals");

    private final long window;
    private final long[] counts = new long[KINDS.size()];
    private final long[] peaks = new long[DAYS * KINDS.size()];
    private final Map<Integer, Long> uidBytes = new TreeMap<>();
    private long bytes;

    HolderUsage(AuditUsage stored, long nowMs) {
        window = nowMs / WINDOW_MS;
        long day = window / WINDOWS_PER_DAY;
        long storedDay = stored.getWindow() / WINDOWS_PER_DAY;
        if (stored.getCountsCount() != counts.length || stored.getPeaksCount() != peaks.length) {
            return;
        }
        bytes = day == storedDay ? stored.getBytes() : 0;
        for (int i = 0;
                day == storedDay && i < Math.min(stored.getUidsCount(), stored.getUidBytesCount());
                i++) {
            uidBytes.put(stored.getUids(i), stored.getUidBytes(i));
        }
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

    /** Bytes of the events of one uid today, in both chains. */
    long bytesOf(int uid) {
        return uidBytes.getOrDefault(uid, 0L);
    }

    /**
     * Adds a record to the counts. Returns an alert for each count that has just become unusual.
     *
     * @param isFirstDay whether the cluster is too new to have a baseline. Only refusals cause an
     *     alert then, because they are not part of ordinary work
     */
    List<AuditAlert> add(
            AuditContext stamp,
            List<AuditEvent> events,
            long recordBytes,
            BooleanSupplier isFirstDay) {
        bytes += recordBytes;
        long[] before = counts.clone();
        for (AuditEvent event : events) {
            if (event.hasUid()) {
                uidBytes.merge(
                        event.getUid(),
                        (long) event.getSerializedSize() + AuditChains.HASH_BYTES,
                        Long::sum);
            }
            int kind = kindOf(event);
            if (kind >= 0) {
                counts[kind] += 1 + event.getRepeats();
            } else if (event.getAction().equals("pack") && event.getErrno() == 0) {
                // Erasure coding reads each file, and may process thousands of them in its first
                // night.
                int reads = KINDS.indexOf("reads");
                counts[reads] = Math.max(0, counts[reads] - 1 - event.getRepeats());
            }
        }
        List<AuditAlert> alerts = new ArrayList<>();
        for (int kind = 0; kind < counts.length; kind++) {
            long usual = 0;
            for (int i = kind; i < peaks.length; i += KINDS.size()) {
                usual = Math.max(usual, peaks[i]);
            }
            long limit = Math.max(COUNT_MIN + 1, FACTOR * usual);
            if (before[kind] < limit
                    && counts[kind] >= limit
                    && (KINDS.get(kind).equals("refusals") || !isFirstDay.getAsBoolean())) {
                String text =
                        "%s has %d %s within ten minutes, and had at most %d in the last week: keelfs audit show --user '%s' --since 10m"
                                .formatted(
                                        stamp.who(),
                                        counts[kind],
                                        KINDS.get(kind),
                                        usual,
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
        var out = AuditUsage.newBuilder().setWindow(window).setBytes(bytes);
        uidBytes.entrySet().stream()
                .sorted(Map.Entry.<Integer, Long>comparingByValue().reversed())
                .limit(UIDS_MAX)
                .forEach(each -> out.addUids(each.getKey()).addUidBytes(each.getValue()));
        for (long count : counts) {
            out.addCounts(count);
        }
        for (long peak : peaks) {
            out.addPeaks(peak);
        }
        return out.build();
    }
}
