package org.keelfs.wire;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.metrics.Latencies;
import org.keelfs.model.Name;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.Xattrs;
import org.keelfs.wire.proto.AuditProto;
import org.keelfs.wire.proto.LimitsProto;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.MirrorProto;
import org.keelfs.wire.proto.NodeProto;
import org.keelfs.wire.proto.PeopleProto;
import org.keelfs.wire.proto.QuotaProto;
import org.keelfs.wire.proto.RpcProto;

/**
 * Walks the definitions of all messages. A field whose size varies needs an option of limits.proto,
 * and no message may be longer than a frame.
 */
class MessageLimitsTest {
    private static final List<Descriptor> MESSAGES =
            Stream.of(
                            RpcProto.getDescriptor(),
                            NodeProto.getDescriptor(),
                            AuditProto.getDescriptor(),
                            QuotaProto.getDescriptor(),
                            MirrorProto.getDescriptor(),
                            MetadataProto.getDescriptor(),
                            PeopleProto.getDescriptor())
                    .flatMap(file -> file.getMessageTypes().stream())
                    .flatMap(MessageLimitsTest::withNested)
                    .toList();

    /** The limits of senders. A server that allows less would refuse honest messages. */
    private static final Map<String, Integer> SENT =
            Map.ofEntries(
                    Map.entry("Layout.replicas", MessageLimits.REPLICAS_MAX),
                    Map.entry("ListPeopleReply.users", MessageLimits.USERS_SHOWN_MAX),
                    Map.entry("UserStatus.groups", MessageLimits.USER_GROUPS_MAX),
                    Map.entry("LoginRequest.new_wallet", MessageLimits.WALLET_BYTES_MAX),
                    Map.entry("SectorBatchRequest.capabilities", MessageLimits.OPERATIONS_MAX),
                    Map.entry("SectorBatchRequest.ops", MessageLimits.OPERATIONS_MAX),
                    Map.entry("FixesOp.fixes", RegisterCodec.CHUNK_SECTORS_MAX),
                    Map.entry("SubmitRequest.commands", CommandQueue.BATCH_COMMANDS_MAX),
                    Map.entry("ReturnLeaseRequest.hand_overs", MessageLimits.HAND_OVERS_MAX),
                    Map.entry("ReturnLeasesRequest.returns", MessageLimits.RETURNS_MAX),
                    Map.entry("ReclaimLeasesRequest.leases", MessageLimits.RECLAIMS_MAX),
                    Map.entry("RecallRequest.recalls", MessageLimits.RECALLS_MAX),
                    Map.entry("LockSet.locks", 2 * LockTableConfig.RANGES_MAX),
                    Map.entry("LayoutRequest.wants", MessageLimits.LAYOUTS_MAX),
                    Map.entry("Layout.found", MessageLimits.FOUND_CHUNKS_MAX),
                    Map.entry("MoveChunkReply.lost", MessageLimits.LOST_RUNS_MAX),
                    Map.entry("RegisterNodeRequest.starts", MessageLimits.STARTS_MAX),
                    Map.entry("StatusReply.mounts", MessageLimits.MOUNTS_SHOWN_MAX),
                    Map.entry("StatusReply.nodes", MessageLimits.NODES_MAX),
                    Map.entry("VolumeReply.volumes", MessageLimits.VOLUMES_MAX),
                    Map.entry("MountReport.waits", MessageLimits.REPORTED_WAITS_MAX),
                    Map.entry("StoppedJobsValue.jobs", MessageLimits.REPORTED_JOBS_MAX),
                    Map.entry("MountReport.missed", MessageLimits.REPORTED_MISSES_MAX),
                    Map.entry("MountReport.unreachable_nodes", MessageLimits.REPORTED_NODES_MAX),
                    Map.entry("LatenciesValue.counts", Latencies.BUCKETS),
                    Map.entry("ExplainReply.blockers", MessageLimits.BLOCKERS_MAX),
                    Map.entry("HeartbeatRequest.dropped", MessageLimits.TOLD_CHUNKS_MAX),
                    Map.entry("HeartbeatRequest.damaged", MessageLimits.TOLD_CHUNKS_MAX),
                    Map.entry("HeartbeatRequest.unreadable", MessageLimits.UNREADABLE_CHUNKS_MAX),
                    Map.entry("HeartbeatReply.drops", MessageLimits.DROPS_MAX),
                    Map.entry("FsckReply.findings", MessageLimits.FINDINGS_MAX),
                    Map.entry("FsckFinding.path", MessageLimits.FINDING_TEXT_BYTES_MAX),
                    Map.entry("ChunkReportRequest.chunks", MessageLimits.REPORTED_CHUNKS_MAX),
                    Map.entry("ReadDirectoryReply.entries", MessageLimits.ENTRIES_MAX),
                    Map.entry("DiagnoseReply.zip", MessageLimits.DIAGNOSIS_BYTES_MAX),
                    Map.entry("OpenSessionRequest.mount_id", MessageLimits.MOUNT_ID_BYTES_MAX),
                    Map.entry(
                            "RenewCertificateRequest.certificate",
                            MessageLimits.CERTIFICATE_BYTES_MAX),
                    Map.entry(
                            "CertificatesReply.certificates", MessageLimits.CERTIFICATES_SHOWN_MAX),
                    Map.entry(
                            "RecordCertificatesRequest.certificates",
                            MessageLimits.RECORDED_CERTIFICATES_MAX),
                    Map.entry("JoinRequest.node_keys", MessageLimits.JOINING_NODES_MAX),
                    Map.entry("CreateCommandValue.name", Name.ENCRYPTED_BYTES_MAX),
                    Map.entry("AccessValue.name", Name.ENCRYPTED_BYTES_MAX),
                    Map.entry(
                            "CreateCommandValue.target", CreateCommand.ENCRYPTED_TARGET_BYTES_MAX),
                    Map.entry("SetXattrCommandValue.value", Xattrs.ENCRYPTED_VALUE_BYTES_MAX),
                    Map.entry("RpcHeader.error", 3 * FrameCodec.ERROR_CHARS_MAX));

    private static Stream<Descriptor> withNested(Descriptor message) {
        return Stream.concat(
                Stream.of(message),
                message.getNestedTypes().stream().flatMap(MessageLimitsTest::withNested));
    }

    private static Stream<FieldDescriptor> fields() {
        return MESSAGES.stream().flatMap(message -> message.getFields().stream());
    }

    private static String nameOf(FieldDescriptor field) {
        return field.getContainingType().getName() + "." + field.getName();
    }

    private static boolean isText(FieldDescriptor field) {
        return field.getType() == FieldDescriptor.Type.STRING
                || field.getType() == FieldDescriptor.Type.BYTES;
    }

    private static int countMax(FieldDescriptor field) {
        return field.isRepeated() ? field.getOptions().getExtension(LimitsProto.maxCount) : 1;
    }

    private static int bytesMax(FieldDescriptor field) {
        return field.getOptions().getExtension(LimitsProto.maxBytes);
    }

    /** Most bytes of a message. Alternatives of a oneof count as if they came together. */
    private static long longest(Descriptor message) {
        long bytes = 0;
        for (FieldDescriptor field : message.getFields()) {
            // The limit of this field holds for all layouts of an answer together.
            long count = nameOf(field).equals("Layout.found") ? 1 : countMax(field);
            long total = field.getOptions().getExtension(LimitsProto.maxTotalBytes);
            bytes += total > 0 ? total : count * element(field);
            bytes += (field.isPacked() ? 1 : count) * envelope(field);
        }
        return bytes;
    }

    private static long element(FieldDescriptor field) {
        return switch (field.getType()) {
            case MESSAGE -> longest(field.getMessageType());
            case STRING, BYTES -> bytesMax(field);
            case BOOL, ENUM -> 1;
            case FIXED64, SFIXED64 -> 8;
            case FIXED32 -> 4;
            case UINT32, SINT32 -> 5;
            default -> 10;
        };
    }

    /** The field's number, and the length of what has one. */
    private static int envelope(FieldDescriptor field) {
        boolean hasLength =
                field.getType() == FieldDescriptor.Type.MESSAGE
                        || isText(field)
                        || field.isPacked();
        return (field.getNumber() < 16 ? 1 : 2) + (hasLength ? 3 : 0);
    }

    @Test
    void everyFieldWhoseSizeVariesHasALimit() {
        assertEquals(
                List.of(),
                fields().filter(
                                field ->
                                        countMax(field) == 0
                                                || (isText(field) && bytesMax(field) == 0))
                        .map(MessageLimitsTest::nameOf)
                        .toList(),
                "fields that need [(max_bytes) = N] or [(max_count) = N]");
    }

    @Test
    void sendersGoByTheLimitsOfTheFields() {
        Map<String, Integer> limits = new TreeMap<>();
        fields().filter(field -> SENT.containsKey(nameOf(field)))
                .forEach(
                        field ->
                                limits.put(
                                        nameOf(field),
                                        field.isRepeated() ? countMax(field) : bytesMax(field)));
        assertEquals(new TreeMap<>(SENT), limits);
        var signed = NodeProto.SignedCapability.getDescriptor().findFieldByName("capability");
        long capability = longest(NodeProto.Capability.getDescriptor());
        assertTrue(capability <= bytesMax(signed), "a capability may have " + capability);
    }

    @Test
    void theLongestMessageOfEachKindFitsAFrame() {
        long header = longest(RpcProto.RpcHeader.getDescriptor());
        assertEquals(
                List.of(),
                MESSAGES.stream()
                        // The others travel within one of these.
                        .filter(message -> message.getName().matches(".*(Request|Reply)"))
                        .filter(message -> header + longest(message) > FrameCodec.FRAME_BYTES_MAX)
                        .map(message -> message.getName() + " may have " + longest(message))
                        .toList());
    }
}
