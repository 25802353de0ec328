package org.keelfs.metadata.audit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditSource;

/** The events that wait for their records. */
class AuditQueueTest {
    private final AuditQueue queue = new AuditQueue();

    private void add(String holder, AuditEvent.Builder event, int count) {
        var pending = new AuditTransaction.Pending(event.build(), 1, null);
        for (int i = 0; i < count; i++) {
            queue.add(holder, pending, true);
        }
    }

    @Test
    void floodsOfReportsAndRefusalsAreCountedAndHideNoOtherEvents() {
        var read = AuditEvent.newBuilder().setAction("read");
        for (int host = 0; host < 6; host++) {
            add(
                    "host" + host,
                    AuditEvent.newBuilder()
                            .setAction("open")
                            .setSource(AuditSource.REPORTED_BY_MOUNT),
                    50_000);
            add(
                    "host" + host,
                    AuditEvent.newBuilder().setAction("list").setErrno(Errno.EACCES.number()),
                    50_000);
        }
        add("host0", read, 5_000);
        add("other", read, 5_000);
        add(
                "other",
                AuditEvent.newBuilder().setAction("login").setErrno(Errno.EACCES.number()),
                100);

        Map<String, Long> listed = new HashMap<>();
        long all = 0;
        for (AuditQueue.Batch batch = queue.take(); batch != null; batch = queue.take()) {
            for (AuditTransaction.Pending each : batch.events()) {
                all += 1 + each.event().getRepeats();
                if (each.event().getDetail().isEmpty()) {
                    listed.merge(batch.holder() + " " + each.event().getAction(), 1L, Long::sum);
                }
            }
        }
        assertEquals(610_100, all);
        assertEquals(5_000, listed.get("host0 read"));
        assertEquals(5_000, listed.get("other read"));
        assertEquals(100, listed.get("other login"));
        assertTrue(listed.values().stream().mapToLong(Long::longValue).sum() < 100_000);
    }
}
