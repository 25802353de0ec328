package org.keelfs.metadata.snapshot;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.keelfs.audit.AuditContext;
import org.keelfs.base.Clock;
import org.keelfs.metadata.transaction.CommandObserver;
import org.keelfs.wire.proto.ChangeProto.WatchEvent;
import org.keelfs.wire.proto.ChangeProto.WatchReply;
import org.keelfs.wire.proto.ChangeProto.WatchRequest;

/**
 * Buffers recent change events for the clients that watch a volume. Each watched volume has a ring
 * buffer that clients poll, and a client that falls too far behind gets a LOST event. A volume that
 * nobody watches has no ring and costs nothing. Confined to the service's executor.
 *
 * <p>An event may not be durable yet, so the reader syncs the log before it reveals one.
 */
public final class Watches {
    /** Heap of all rings together: about 100,000 events. */
    private static final int RINGS_BYTES = 24 << 20;

    /** Heap overhead of an event, in addition to its encoded bytes. */
    private static final int EVENT_BYTES = 120;

    /** A reply ends at this size, or at the event count limit in changes.proto. */
    private static final int REPLY_BYTES = 512 << 10;

    private static final int REPLY_EVENTS_MAX = 4096;

    /** A ring is discarded this long after it was last polled. */
    private static final long IDLE_NS = TimeUnit.SECONDS.toNanos(60);

    static final WatchEvent LOST =
            WatchEvent.newBuilder().setAction(WatchEvent.Action.LOST).build();

    private final Clock clock;
    private final Map<Integer, EventRing> rings = new HashMap<>();

    private static final class EventRing {
        /** Distinguishes this ring from those of earlier leader terms. Never 0. */
        final long id = ThreadLocalRandom.current().nextLong() | 1;

        /** The events by sequence number. The numbers have no gaps. */
        final TreeMap<Long, ByteString> events = new TreeMap<>();

        long next;
        long bytes;
        long askedNs;

        void add(WatchEvent event, long bytesMax) {
            events.put(next++, event.toByteString());
            bytes += event.getSerializedSize() + EVENT_BYTES;
            shrink(bytesMax);
        }

        void shrink(long bytesMax) {
            while (bytes > bytesMax) {
                bytes -= events.pollFirstEntry().getValue().size() + EVENT_BYTES;
            }
        }
    }

    public Watches(Clock clock) {
        this.clock = clock;
    }

    /** Returns an observer that collects the events of one batch of commands. */
    public CommandObserver observer(int volume, AuditContext stamp) {
        EventRing ring = rings.get(volume);
        return ring == null
                ? CommandObserver.NONE
                : new WatchTrail(
                        volume, stamp, event -> ring.add(event, RINGS_BYTES / rings.size()));
    }

    /** Discards the rings that nobody reads. */
    public void tick() {
        rings.values().removeIf(ring -> clock.nanoTime() - ring.askedNs > IDLE_NS);
    }

    /**
     * Returns the events from the request's position on, or a LOST event if the ring does not
     * contain that position.
     */
    WatchReply.Builder read(int volume, WatchRequest request) {
        if (rings.putIfAbsent(volume, new EventRing()) == null) {
            rings.values().forEach(each -> each.shrink(RINGS_BYTES / rings.size()));
        }
        EventRing ring = Objects.requireNonNull(rings.get(volume));
        ring.askedNs = clock.nanoTime();
        var reply = WatchReply.newBuilder().setRing(ring.id).setNext(ring.next);
        if (request.getRing() == 0) {
            return reply;
        }
        if (request.getRing() != ring.id
                || (request.getNext() != ring.next
                        && !ring.events.containsKey(request.getNext()))) {
            return reply.addEvents(LOST);
        }
        long bytes = 0;
        for (ByteString event : ring.events.tailMap(request.getNext()).values()) {
            if (bytes >= REPLY_BYTES || reply.getEventsCount() == REPLY_EVENTS_MAX) {
                break;
            }
            bytes += event.size();
            try {
                reply.addEvents(WatchEvent.parseFrom(event));
            } catch (InvalidProtocolBufferException e) {
                throw new IllegalStateException("the ring has encoded this event", e);
            }
        }
        return reply.setNext(request.getNext() + reply.getEventsCount());
    }
}
