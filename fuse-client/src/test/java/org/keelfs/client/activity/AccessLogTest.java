package org.keelfs.client.activity;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.wire.proto.AuditProto.AccessBatch;
import org.keelfs.wire.proto.AuditProto.AccessKind;
import org.keelfs.wire.proto.AuditProto.AccessValue;
import org.keelfs.wire.proto.MetadataProto.MountReport;

/** What a mount keeps for the audit log. */
class AccessLogTest {
    private final AccessLog log = new AccessLog();

    private MountReport report() {
        return log.addTo(MountReport.getDefaultInstance());
    }

    @Test
    void aFloodOfOneUserIsCountedAndHidesNoOtherUser() {
        for (int i = 1; i <= 100_000; i++) {
            log.add(
                    AccessKind.ACCESS_LOOKUP,
                    1000,
                    InodeId.ROOT,
                    Name.of("x".repeat(i % 200) + i),
                    Errno.EACCES.number());
        }
        log.add(AccessKind.ACCESS_OPEN, 1001, new InodeId(7), null, 0);
        AccessBatch batch = report().getAccesses(0);
        assertEquals(
                100_001,
                batch.getAccessesList().stream().mapToInt(access -> 1 + access.getRepeats()).sum());
        assertEquals(
                List.of(7L),
                batch.getAccessesList().stream()
                        .filter(access -> access.getUid() == 1001)
                        .map(AccessValue::getInode)
                        .toList());
        assertTrue(batch.getSerializedSize() < 400_000);
    }

    @Test
    void aBatchIsRepeatedUntilItIsAnswered() {
        log.add(AccessKind.ACCESS_OPEN, 0, new InodeId(7), null, 0);
        MountReport first = report();
        assertEquals(first, report());
        log.onReported(first);
        assertEquals(0, report().getAccessesCount());
    }
}
