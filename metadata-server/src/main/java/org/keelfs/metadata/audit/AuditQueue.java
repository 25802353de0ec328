package org.keelfs.metadata.audit;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.audit.AuditChains;
import org.keelfs.audit.AuditTexts;
import org.keelfs.metadata.audit.AuditTransaction.Pending;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditSource;

/**
 * Buffers audit events until they are written, separately for each certificate holder. When a
 * holder has too many events, the excess is only counted instead of listed, so that it takes no
 * buffer space from others. A holder's reports, failures and other events are queued in separate
 * lanes, so that a flood of one kind cannot hide another. Thread-safe.
 */
final class AuditQueue {
    static final String NOT_LISTED = AuditTexts.NOT_LISTED;

    /** Events of one record. */
    private static final int RECORD_EVENTS = 1_024;

    /**
     * Maximum events in one lane, which is two reports of a mount. The limit for all lanes, below,
     * is about 20 MB of heap.
     */
    private static final int HOLDER_EVENTS_MAX = 20_000;

    private static final int EVENTS_MAX = 100_000;

    /**
     * A lane always accepts this many events for each uid. Uids with the same remainder share the
     * allowance.
     */
    private static final int SURE_EVENTS = 128;

    private static final int UID_REMAINDERS = 31;

    /** The events of one holder for one record. */
    record Batch(String holder, List<Pending> events) {}

    private record Counted(String action, AuditSource source, int errno) {}

    private record Lane(String holder, AuditSource source, boolean cheap) {}

    private static final class Waiting {
        final ArrayDeque<Pending> events = new ArrayDeque<>();
        final int[] byUid = new int[UID_REMAINDERS];
        final Map<Counted, Long> counts = new LinkedHashMap<>();
    }

    private final LinkedHashMap<Lane, Waiting> lanes = new LinkedHashMap<>();
    private int eventCount;

    /**
     * @param listed if false, the event is only counted
     */
    synchronized void add(String holder, Pending pending, boolean listed) {
        AuditEvent event = pending.event();
        var lane = new Lane(holder, event.getSource(), AuditChains.isCheap(event));
        Waiting waiting = lanes.computeIfAbsent(lane, _ -> new Waiting());
        int headroom = lane.cheap() ? EVENTS_MAX / 2 : EVENTS_MAX;
        int own = waiting.events.size();
        if (listed
                && (waiting.byUid[remainder(event)] < SURE_EVENTS
                        || (own < HOLDER_EVENTS_MAX && eventCount < headroom))) {
            waiting.events.add(pending);
            eventCount++;
            waiting.byUid[remainder(event)]++;
        } else {
            waiting.counts.merge(
                    new Counted(event.getAction(), event.getSource(), event.getErrno()),
                    1 + event.getRepeats(),
                    Long::sum);
        }
    }

    private static int remainder(AuditEvent event) {
        return Math.floorMod(event.getUid(), UID_REMAINDERS);
    }

    /**
     * Takes the events for the next record, serving the lanes in turn. Returns null if the queue is
     * empty.
     */
    synchronized @Nullable Batch take() {
        Map.Entry<Lane, Waiting> first = lanes.pollFirstEntry();
        if (first == null) {
            return null;
        }
        Waiting waiting = first.getValue();
        List<Pending> events = new ArrayList<>();
        waiting.counts.forEach(
                (kind, count) -> {
                    var event =
                            AuditEvent.newBuilder()
                                    .setAction(kind.action())
                                    .setSource(kind.source())
                                    .setErrno(kind.errno())
                                    .setRepeats(count - 1)
                                    .setDetail(NOT_LISTED);
                    events.add(new Pending(event.build(), 0, null));
                });
        waiting.counts.clear();
        while (events.size() < RECORD_EVENTS && !waiting.events.isEmpty()) {
            events.add(waiting.events.remove());
            eventCount--;
            waiting.byUid[remainder(events.getLast().event())]--;
        }
        if (!waiting.events.isEmpty()) {
            lanes.put(first.getKey(), waiting);
        }
        return new Batch(first.getKey().holder(), events);
    }
}
