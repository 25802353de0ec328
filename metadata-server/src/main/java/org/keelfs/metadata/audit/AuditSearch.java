package org.keelfs.metadata.audit;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditChains;
import org.keelfs.schema.AuditTables;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditReadReply;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;
import org.keelfs.wire.proto.AuditProto.AuditRecord;

/** Finds the entries of the audit log that a request asks for, one page at a time. */
public record AuditSearch(AuditTables rows, AuditReadRequest request) {
    /** Prefix of the name in a user's certificate. */
    private static final String PERSON = "user:";

    /** Maximum records that one call examines in each chain. */
    private static final int PAGE_ROWS = 2_000;

    private static final long PAGE_BYTES = 2 << 20;

    /** A reply ends with the record that reaches one of these. */
    private static final int REPLY_EVENTS = 2_000;

    private static final int NEWEST_EVENTS = 100;
    private static final int REPLY_BYTES = 256 << 10;

    /** The page at the request's cursor. A page may be empty although the log goes on. */
    public AuditReadReply page() {
        return request.getNewestFirst() ? backward() : forward();
    }

    private AuditReadReply forward() {
        long cursor = request.hasCursor() ? request.getCursor() : lastBefore(request.getSinceMs());
        long newest = new AuditChains(rows).lastNumber();
        // Beyond the end of the shorter list, records of its chain may be missing.
        long complete = Long.MAX_VALUE;
        var found = new TreeMap<Long, byte[]>();
        for (int chain = 0; chain < AuditChains.CHAINS; chain++) {
            List<AuditTables.Row> page = rows.rowsAfter(chain, cursor, PAGE_ROWS, PAGE_BYTES);
            page.forEach(row -> found.put(row.number(), row.value()));
            complete = page.isEmpty() ? complete : Math.min(complete, page.getLast().number());
        }
        var reply = AuditReadReply.newBuilder();
        long bytes = 0;
        for (Map.Entry<Long, byte[]> row : found.headMap(complete, true).entrySet()) {
            cursor = row.getKey();
            bytes += add(reply, matching(cursor, AuditChains.recordOf(row.getValue())));
            if (bytes >= REPLY_BYTES || reply.getEventsCount() >= REPLY_EVENTS) {
                break;
            }
        }
        return reply.setCursor(cursor).setEnd(found.isEmpty() || cursor == newest).build();
    }

    private AuditReadReply backward() {
        var chains = new AuditChains(rows);
        long cursor = request.hasCursor() ? request.getCursor() : chains.lastNumber();
        AuditTables.Row oldest = firstAfter(lastBefore(request.getSinceMs()));
        long first = oldest == null ? Long.MAX_VALUE : oldest.number();
        var reply = AuditReadReply.newBuilder();
        long bytes = 0;
        for (int i = 0;
                i < PAGE_ROWS
                        && cursor >= first
                        && bytes < REPLY_BYTES
                        && reply.getEventsCount() < NEWEST_EVENTS;
                i++) {
            AuditRecord record = chains.record(cursor);
            if (record != null) {
                bytes += add(reply, matching(cursor, record).reversed());
            }
            cursor--;
        }
        return reply.setCursor(cursor).setEnd(cursor < first).build();
    }

    private static long add(AuditReadReply.Builder reply, List<AuditEvent> events) {
        reply.addAllEvents(events);
        return events.stream().mapToLong(AuditEvent::getSerializedSize).sum();
    }

    /**
     * Returns the greatest record number up to which all records are older than the time. The
     * binary search assumes that the leaders' clocks are monotonic.
     */
    private long lastBefore(long timeMs) {
        long low = 0;
        long high = timeMs == 0 ? 0 : new AuditChains(rows).lastNumber();
        while (low < high) {
            long middle = low + (high - low) / 2;
            AuditTables.Row row = firstAfter(middle);
            if (row != null && AuditChains.recordOf(row.value()).getTimeMs() < timeMs) {
                low = row.number();
            } else {
                high = middle;
            }
        }
        return low;
    }

    private AuditTables.@Nullable Row firstAfter(long number) {
        return IntStream.range(0, AuditChains.CHAINS)
                .boxed()
                .flatMap(chain -> rows.rowsAfter(chain, number, 1, 1).stream())
                .min(Comparator.comparingLong(AuditTables.Row::number))
                .orElse(null);
    }

    private List<AuditEvent> matching(long number, AuditRecord record) {
        List<AuditEvent> events = new ArrayList<>();
        for (AuditEvent stored : record.getEventsList()) {
            String who = stored.getWho().isEmpty() ? record.getWho() : stored.getWho();
            long timeMs = stored.getTimeMs() == 0 ? record.getTimeMs() : stored.getTimeMs();
            if (timeMs >= request.getSinceMs()
                    && (isOfUser(who, stored) || request.getUser().equals(record.getWho()))
                    && (isBelow(stored.getPath()) || isBelow(stored.getTarget()))) {
                events.add(
                        stored.toBuilder()
                                .setWho(who)
                                .setTimeMs(timeMs)
                                .setSession(
                                        stored.getSession() == 0
                                                ? record.getSession()
                                                : stored.getSession())
                                .setRecord(number)
                                .build());
            }
        }
        return events;
    }

    private boolean isOfUser(String who, AuditEvent event) {
        String user = request.getUser();
        return user.isEmpty()
                || user.equals(who)
                || who.equals(PERSON + user)
                || (event.hasUid() && user.equals(Integer.toUnsignedString(event.getUid())));
    }

    /**
     * Whether a path is at or below the requested path. A requested path without a volume matches
     * in every volume. It also matches in every snapshot.
     */
    private boolean isBelow(String path) {
        return isLiterallyBelow(path)
                || (path.contains(":/.snapshots/")
                        && isLiterallyBelow(
                                path.replaceFirst("^([^/]*:)/\\.snapshots/[^/]+", "$1")));
    }

    private boolean isLiterallyBelow(String path) {
        String wanted = request.getPath();
        if (wanted.isEmpty()) {
            return true;
        }
        int from = wanted.startsWith("/") ? path.indexOf(":/") + 1 : 0;
        int end = from + wanted.length();
        return path.startsWith(wanted, from)
                && (end == path.length() || wanted.endsWith("/") || path.charAt(end) == '/');
    }
}
