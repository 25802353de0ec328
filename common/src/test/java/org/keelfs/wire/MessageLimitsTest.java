package org.keelfs.wire;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.wire.MessageLimits.LARGE_OPERATIONS_BYTES_MAX;
import static org.keelfs.wire.MessageLimits.NODE_TEXT_BYTES_MAX;
import static org.keelfs.wire.MessageLimits.OPERATIONS_MAX;
import static org.keelfs.wire.MessageLimits.REPLICAS_MAX;
import static org.keelfs.wire.MessageLimits.REPORTED_CHUNKS_MAX;
import static org.keelfs.wire.MessageLimits.SMALL_OPERATIONS_BYTES_MAX;
import static org.keelfs.wire.MessageLimits.TOLD_CHUNKS_MAX;
import static org.keelfs.wire.MessageLimits.WRAPPED_KEY_BYTES_MAX;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.metrics.Latencies;
import org.keelfs.model.Name;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.Xattrs;
import org.keelfs.wire.proto.MetadataProto;
import org.keelfs.wire.proto.NodeProto;
import org.keelfs.wire.proto.RpcProto;

/**
 * The bound of every field whose size varies. A field without a line here fails the test, and so
 * does a message that can be longer than a frame.
 */
class MessageLimitsTest {
    private static final List<FileDescriptor> FILES =
            List.of(
                    RpcProto.getDescriptor(),
                    NodeProto.getDescriptor(),
                    MetadataProto.getDescriptor());

    private static final int PATH_BYTES_MAX = 4_095;
    private static final int TEXT_BYTES_MAX = 3 * FrameCodec.ERROR_CHARS_MAX;
    private static final int VOLUME_NAME_BYTES_MAX = 3 * 255;

    /** Extended attributes of one inode, with up to twice their bytes of envelopes. */
    private static final int XATTRS_BYTES_MAX = 3 * Xattrs.TOTAL_BYTES_MAX;

    /** Reads, writes, syncs and names. */
    private static final int OPERATION_KINDS = 4;

    private static final int SECTORS_BYTES_MAX =
            SMALL_OPERATIONS_BYTES_MAX + LARGE_OPERATIONS_BYTES_MAX;

    /** Groups of a process that Linux allows. */
    private static final int GROUPS_MAX = 65_536;

    /** Elements of repeated fields. */
    private static final Map<String, Integer> COUNTS =
            Map.ofEntries(
                    Map.entry("Capability.members", REPLICAS_MAX),
                    Map.entry("SectorBatchRequest.capabilities", OPERATIONS_MAX),
                    Map.entry("CallerValue.groups", GROUPS_MAX),
                    Map.entry("SubmitReply.results", CommandQueue.BATCH_COMMANDS_MAX),
                    Map.entry("ReturnLeaseRequest.hand_overs", MessageLimits.HAND_OVERS_MAX),
                    Map.entry("ReturnLeasesReply.returns", MessageLimits.RETURNS_MAX),
                    Map.entry("RecallRequest.recalls", MessageLimits.RECALLS_MAX),
                    Map.entry("LockSet.locks", LockTableConfig.RANGES_MAX),
                    Map.entry("LayoutRequest.wants", MessageLimits.LAYOUTS_MAX),
                    Map.entry("LayoutReply.layouts", MessageLimits.LAYOUTS_MAX),
                    Map.entry("Layout.replicas", REPLICAS_MAX),
                    // Of all layouts of an answer together.
                    Map.entry(
                            "Layout.found",
                            MessageLimits.FOUND_CHUNKS_MAX / MessageLimits.LAYOUTS_MAX),
                    Map.entry("RegisterNodeRequest.starts", MessageLimits.STARTS_MAX),
                    Map.entry("RegisterNodeReply.keys", 8),
                    Map.entry("StatusReply.short_chunks", REPLICAS_MAX),
                    Map.entry("StatusReply.mounts", MessageLimits.MOUNTS_SHOWN_MAX),
                    Map.entry("StatusReply.operations", OPERATION_KINDS),
                    Map.entry("MountStatus.operations", OPERATION_KINDS),
                    Map.entry("MountReport.operations", OPERATION_KINDS),
                    Map.entry("MountStatus.waits", MessageLimits.REPORTED_WAITS_MAX),
                    Map.entry("MountReport.waits", MessageLimits.REPORTED_WAITS_MAX),
                    Map.entry("LatenciesValue.counts", Latencies.BUCKETS),
                    Map.entry("ExplainReply.blockers", MessageLimits.BLOCKERS_MAX),
                    Map.entry("HeartbeatReply.keys", 8),
                    Map.entry("HeartbeatRequest.dropped", TOLD_CHUNKS_MAX),
                    Map.entry("HeartbeatRequest.damaged", TOLD_CHUNKS_MAX),
                    Map.entry("HeartbeatRequest.unreadable", MessageLimits.UNREADABLE_CHUNKS_MAX),
                    Map.entry("HeartbeatReply.drops", MessageLimits.DROPS_MAX),
                    Map.entry("HeartbeatReply.revocations", MessageLimits.REVOCATIONS_MAX),
                    Map.entry("DropChunksRequest.drops", MessageLimits.DROPS_MAX),
                    Map.entry("MoveChunkRequest.from", REPLICAS_MAX),
                    Map.entry("MoveChunkRequest.to", REPLICAS_MAX),
                    Map.entry("MoveChunkRequest.replicas", 2 * REPLICAS_MAX),
                    Map.entry("MoveChunkRequest.whole", REPLICAS_MAX),
                    Map.entry("FsckReply.findings", MessageLimits.FINDINGS_MAX),
                    Map.entry("ChunkReportRequest.chunks", REPORTED_CHUNKS_MAX),
                    Map.entry("ChunkReportReply.drops", REPORTED_CHUNKS_MAX));

    /** Bytes of a text, or of all elements of a repeated field together. */
    private static final Map<String, Integer> BYTES = new HashMap<>();

    /** They grow with what administrators made; an answer that does not fit is an error at once. */
    private static final Set<String> UNBOUNDED = Set.of("VolumeReply.volumes", "StatusReply.nodes");

    static {
        bytes(TEXT_BYTES_MAX, "RpcHeader.error", "OpenSessionReply.message", "VolumeReply.message");
        bytes(TEXT_BYTES_MAX, "RegisterNodeReply.refused", "HeartbeatReply.refused");
        bytes(
                TEXT_BYTES_MAX,
                "NodeReply.message",
                "StatusReply.healing_needs",
                "MoveChunkReply.refused");
        bytes(TEXT_BYTES_MAX, "FsckReply.failed", "FsckReply.doing");
        bytes(NODE_TEXT_BYTES_MAX, "FsckFinding.kind");
        bytes(TEXT_BYTES_MAX, "InviteReply.message", "JoinReply.refused");
        bytes(32, "InviteRequest.proof", "JoinRequest.proof");
        bytes(NODE_TEXT_BYTES_MAX, "JoinRequest.machine");
        bytes(VOLUME_NAME_BYTES_MAX, "JoinReply.volume");
        bytes(
                MessageLimits.CLIENT_VOLUMES_MAX * (VOLUME_NAME_BYTES_MAX + 4),
                "InviteRequest.volumes");
        bytes(TEXT_BYTES_MAX, "RenewCertificateReply.refused", "RevokeReply.message");
        bytes(MessageLimits.CERTIFICATE_NAME_MAX, "RevokeRequest.name", "Revocation.name");
        bytes(
                MessageLimits.INVITED_PASSWORD_BYTES_MAX,
                "InviteRequest.password",
                "JoinReply.password");
        bytes(
                MessageLimits.CERTIFICATE_BYTES_MAX,
                "JoinRequest.client_key",
                "JoinReply.authority",
                "JoinReply.client_certificate",
                "RenewCertificateRequest.key",
                "RenewCertificateReply.certificate");
        bytes(
                MessageLimits.JOINING_NODES_MAX * (MessageLimits.CERTIFICATE_BYTES_MAX + 4),
                "JoinRequest.node_keys",
                "JoinReply.node_certificates");
        bytes(MessageLimits.FINDING_TEXT_BYTES_MAX, "FsckFinding.path", "FsckFinding.detail");
        bytes(32, "Capability.certificate", "SignedCapability.mac", "NodeKey.key");
        bytes(longest(NodeProto.Capability.getDescriptor()), "SignedCapability.capability");
        bytes(SECTORS_BYTES_MAX, "SectorBatchRequest.ops", "SectorBatchReply.results");
        bytes(SECTORS_BYTES_MAX, "FixesOp.fixes", "InstallOp.fixes");
        bytes(SECTORS_BYTES_MAX, "StampsResult.stamps", "ValuesResult.values");
        bytes(16, "OpenSessionRequest.mount_id");
        bytes(16, "RegisterNodeRequest.store_identity", "HeartbeatRequest.store_identity");
        bytes(VOLUME_NAME_BYTES_MAX, "OpenSessionRequest.volume", "VolumeInfo.name");
        bytes(VOLUME_NAME_BYTES_MAX, "VolumeRequest.info");
        bytes(MessageLimits.KEYRING_BYTES_MAX, "VolumeInfo.keyring");
        bytes(Name.BYTES_MAX, "CreateCommandValue.name", "LinkCommandValue.name");
        bytes(Name.BYTES_MAX, "UnlinkCommandValue.name", "LookupRequest.name");
        bytes(Name.BYTES_MAX, "RenameCommandValue.old_name", "RenameCommandValue.new_name");
        bytes(Name.BYTES_MAX, "DirectoryEntry.name");
        bytes(Xattrs.NAME_BYTES_MAX, "SetXattrCommandValue.name", "RemoveXattrCommandValue.name");
        bytes(Xattrs.NAME_BYTES_MAX, "Xattr.name");
        bytes(Xattrs.VALUE_BYTES_MAX, "SetXattrCommandValue.value", "Xattr.value");
        bytes(PATH_BYTES_MAX, "CreateCommandValue.target", "LookupReply.symlink_target");
        bytes(PATH_BYTES_MAX, "GetInodeReply.symlink_target", "AcquireLeaseReply.symlink_target");
        bytes(PATH_BYTES_MAX, "DirectoryEntry.symlink_target");
        bytes(XATTRS_BYTES_MAX, "LookupReply.xattrs", "GetInodeReply.xattrs");
        bytes(XATTRS_BYTES_MAX, "AcquireLeaseReply.xattrs", "DirectoryEntry.xattrs");
        bytes(WRAPPED_KEY_BYTES_MAX, "LayoutWant.wrapped_key", "Layout.wrapped_key");
        bytes(NODE_TEXT_BYTES_MAX, "Replica.host", "RegisterNodeRequest.name");
        bytes(NODE_TEXT_BYTES_MAX, "RegisterNodeRequest.host", "RegisterNodeRequest.rack");
        bytes(NODE_TEXT_BYTES_MAX, "RegisterNodeRequest.machine", "NodeStatus.machine");
        bytes(NODE_TEXT_BYTES_MAX, "RemoveNodeRequest.node", "ChangeNodeRequest.node");
        bytes(NODE_TEXT_BYTES_MAX, "ChangeNodeRequest.replacement");
        bytes(NODE_TEXT_BYTES_MAX, "NodeReply.name");
        bytes(NODE_TEXT_BYTES_MAX, "NodeStatus.name", "NodeStatus.host", "NodeStatus.rack");
        bytes(MessageLimits.REPORT_TEXT_BYTES_MAX, "MountReport.host", "MountStatus.host");
        bytes(
                MessageLimits.REPORT_TEXT_BYTES_MAX,
                "MountReport.directory",
                "MountStatus.directory");
        bytes(MessageLimits.REPORT_TEXT_BYTES_MAX, "MountReport.version", "MountStatus.version");
        bytes(MessageLimits.REPORT_TEXT_BYTES_MAX, "WaitReport.operation", "WaitReport.waits_for");
        bytes(2 * MessageLimits.REPORT_TEXT_BYTES_MAX, "Blocker.holder");
        bytes(MessageLimits.DIAGNOSIS_BYTES_MAX, "DiagnoseReply.zip");
        bytes(64, "DashboardReply.token", "DashboardReply.metrics_token");
        bytes(VOLUME_NAME_BYTES_MAX, "MountStatus.volume");
        bytes(NODE_TEXT_BYTES_MAX, "MountStatus.address");
        // These end with the element that reaches their bound.
        bytes(
                CommandQueue.BATCH_BYTES_MAX + longest(MetadataProto.Command.getDescriptor()),
                "SubmitRequest.commands");
        bytes(
                MessageLimits.RETURNS_BYTES
                        + longest(MetadataProto.ReturnLeaseRequest.getDescriptor()),
                "ReturnLeasesRequest.returns");
        bytes(
                MessageLimits.ENTRIES_BYTES + longest(MetadataProto.DirectoryEntry.getDescriptor()),
                "ReadDirectoryReply.entries");
    }

    private static void bytes(int max, String... fields) {
        for (String field : fields) {
            BYTES.put(field, max);
        }
    }

    private static String nameOf(FieldDescriptor field) {
        return field.getContainingType().getName() + "." + field.getName();
    }

    private static boolean varies(FieldDescriptor field) {
        return field.isRepeated()
                || field.getType() == FieldDescriptor.Type.STRING
                || field.getType() == FieldDescriptor.Type.BYTES;
    }

    /** Most bytes of a message. Alternatives of a oneof count as if they came together. */
    private static int longest(Descriptor message) {
        int bytes = 0;
        for (FieldDescriptor field : message.getFields()) {
            String name = nameOf(field);
            if (BYTES.containsKey(name)) {
                bytes += envelope(field) + BYTES.get(name);
            } else if (!UNBOUNDED.contains(name)) {
                bytes += COUNTS.getOrDefault(name, 1) * element(field);
            }
        }
        return bytes;
    }

    private static int element(FieldDescriptor field) {
        int bytes =
                switch (field.getType()) {
                    case MESSAGE -> longest(field.getMessageType());
                    case BOOL, ENUM -> 1;
                    case FIXED64, SFIXED64 -> 8;
                    case UINT32, SINT32 -> 5;
                    default -> 10;
                };
        return bytes + (field.isPacked() ? 0 : envelope(field));
    }

    /** The field's number, and the length of what has one. */
    private static int envelope(FieldDescriptor field) {
        boolean hasLength = field.getType() == FieldDescriptor.Type.MESSAGE || varies(field);
        return (field.getNumber() < 16 ? 1 : 2) + (hasLength ? 3 : 0);
    }

    @Test
    void everyFieldWhoseSizeVariesHasABound() {
        Set<String> fields = new TreeSet<>();
        for (FileDescriptor file : FILES) {
            for (Descriptor message : file.getMessageTypes()) {
                message.getFields().stream()
                        .filter(MessageLimitsTest::varies)
                        .forEach(field -> fields.add(nameOf(field)));
            }
        }
        Set<String> bounded = new TreeSet<>(COUNTS.keySet());
        bounded.addAll(BYTES.keySet());
        bounded.addAll(UNBOUNDED);
        Set<String> unbounded = new TreeSet<>(fields);
        unbounded.removeAll(bounded);
        assertEquals(Set.of(), unbounded, "fields that need a line in this class");
        assertEquals(fields, bounded);
    }

    @Test
    void theLongestMessageOfEachKindFitsAFrame() {
        int header = longest(RpcProto.RpcHeader.getDescriptor());
        for (FileDescriptor file : FILES) {
            for (Descriptor message : file.getMessageTypes()) {
                if (!message.getName().matches(".*(Request|Reply)")) {
                    continue; // It travels within another.
                }
                int bytes = header + longest(message);
                assertTrue(
                        bytes <= FrameCodec.FRAME_BYTES_MAX,
                        message.getName() + " may have " + bytes + " bytes");
            }
        }
    }
}
