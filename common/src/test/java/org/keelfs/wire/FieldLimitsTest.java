package org.keelfs.wire;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import java.io.IOException;
import java.util.Collections;
import org.junit.jupiter.api.Test;
import org.keelfs.wire.proto.MetadataProto.LatenciesValue;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.StatusRequest;
import org.keelfs.wire.proto.MetadataProto.WaitReport;
import org.keelfs.wire.proto.NodeProto.FixesOp;
import org.keelfs.wire.proto.NodeProto.SectorBatchRequest;
import org.keelfs.wire.proto.NodeProto.SectorOp;
import org.keelfs.wire.proto.NodeProto.Stamp;
import org.keelfs.wire.proto.NodeProto.StampedRun;

class FieldLimitsTest {
    private static String refusal(Message message) {
        return refusal(message.toByteArray(), message);
    }

    private static String refusal(byte[] bytes, Message kind) {
        return assertThrows(
                        IOException.class, () -> FieldLimits.check(bytes, kind.getParserForType()))
                .getMessage();
    }

    private static void assertPasses(Message message) throws IOException {
        byte[] bytes = message.toByteArray();
        assertTrue(FieldLimits.check(bytes, message.getParserForType()) >= bytes.length);
        assertArrayEquals(message.toByteArray(), bytes);
    }

    private static RenewRequest renewal(String host) {
        return RenewRequest.newBuilder().setReport(MountReport.newBuilder().setHost(host)).build();
    }

    @Test
    void aTextMayReachItsLimit() throws IOException {
        assertPasses(renewal("x".repeat(1_023)));
        assertEquals(
                "MountReport.host has more than 1023 bytes", refusal(renewal("x".repeat(1_024))));
    }

    @Test
    void aListMayReachItsLimit() throws IOException {
        var numbers = LatenciesValue.newBuilder().addAllCounts(Collections.nCopies(24, 300L));
        assertPasses(numbers.build());
        assertEquals(
                "LatenciesValue.counts has more than 24 elements",
                refusal(numbers.addCounts(0).build()));
        var waits =
                MountReport.newBuilder()
                        .addAllWaits(Collections.nCopies(4, WaitReport.getDefaultInstance()));
        assertPasses(waits.build());
        assertEquals(
                "MountReport.waits has more than 4 elements",
                refusal(waits.addWaits(WaitReport.getDefaultInstance()).build()));
    }

    @Test
    void unknownFieldsAreDroppedAtEachDepth() throws IOException {
        var field =
                UnknownFieldSet.Field.newBuilder()
                        .addVarint(1)
                        .addLengthDelimited(ByteString.copyFromUtf8("new"));
        var unknown = UnknownFieldSet.newBuilder().addField(999, field.build()).build();
        RenewRequest known = renewal("a");
        RenewRequest later =
                known.toBuilder()
                        .setUnknownFields(unknown)
                        .setReport(known.getReport().toBuilder().setUnknownFields(unknown))
                        .build();
        assertPasses(later);
        assertEquals(known, FieldLimits.decode(later.toByteArray(), RenewRequest.parser()));
    }

    @Test
    void groupsAndRepeatedMessagesAreRefused() {
        RenewRequest renewal = renewal("a");
        var group =
                UnknownFieldSet.Field.newBuilder().addGroup(UnknownFieldSet.getDefaultInstance());
        assertEquals(
                "StatusRequest has no such field 999",
                refusal(
                        UnknownFieldSet.newBuilder()
                                .addField(999, group.build())
                                .build()
                                .toByteArray(),
                        StatusRequest.getDefaultInstance()));
        byte[] twice = renewal.toByteString().concat(renewal.toByteString()).toByteArray();
        assertEquals("RenewRequest.report has more than 1 elements", refusal(twice, renewal));
    }

    private static SectorBatchRequest batch(int operations, StampedRun fix) {
        var fixes = FixesOp.newBuilder().addAllFixes(Collections.nCopies(16_384, fix));
        SectorOp op = SectorOp.newBuilder().setStage(fixes).build();
        return SectorBatchRequest.newBuilder()
                .addAllOps(Collections.nCopies(operations, op))
                .build();
    }

    /** Each list is within its limit, but the objects of all of them would fill the heap. */
    @Test
    void listsWithinListsHaveALimitTogether() throws IOException {
        var stamp = Stamp.newBuilder().setEpoch(1).setCounter(1).setSession(1);
        assertPasses(
                batch(
                        4,
                        StampedRun.newBuilder()
                                .setFirst(9_999)
                                .setCount(1)
                                .setStamp(stamp)
                                .setHole(true)
                                .build()));
        assertTrue(refusal(batch(100, StampedRun.getDefaultInstance())).contains("too many parts"));
    }

    @Test
    void controlCharactersInStringsAreHidden() throws IOException {
        byte[] bytes = renewal("ä€😀\033[2J\n" + (char) 0x9b + "." + (char) 0x202e).toByteArray();
        long _ = FieldLimits.check(bytes, RenewRequest.parser());
        assertEquals(renewal("ä€😀?[2J???.???"), RenewRequest.parseFrom(bytes));
        assertPasses(LookupRequest.newBuilder().setName(ByteString.copyFromUtf8("a\nb")).build());
    }
}
