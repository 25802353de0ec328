package org.keelfs.client.meta;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.keelfs.wire.proto.LimitsProto;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;

/** An unlock and a return go on alone if the other is late. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class CarriedReturnTest {
    private static final ReturnLeaseRequest REQUEST = ReturnLeaseRequest.getDefaultInstance();

    private final CarriedReturn carried = new CarriedReturn();
    private final List<ReturnLeaseReply> applied = new ArrayList<>();

    @Test
    void aLateReturnIsNotCarried() {
        assertNull(carried.awaitRequest());
        assertNull(carried.send(REQUEST, applied::add));
    }

    @Test
    void aReturnThatTheServerWouldRefuseIsNotCarried() {
        int limit =
                LockRequest.getDescriptor()
                        .findFieldByName("returned")
                        .getOptions()
                        .getExtension(LimitsProto.maxTotalBytes);
        var large = REQUEST.toBuilder();
        while (large.build().getSerializedSize() <= limit) {
            large.addHandOversBuilder().setChunk(1);
        }
        assertNull(carried.send(large.build(), applied::add));
        assertNull(carried.awaitRequest());
    }

    @Test
    void aLateReplyIsIgnored() {
        assertNull(carried.send(REQUEST, applied::add));
        assertEquals(REQUEST, carried.awaitRequest());
        carried.onReply(ReturnLeaseReply.getDefaultInstance());
        assertEquals(List.of(), applied);
    }
}
