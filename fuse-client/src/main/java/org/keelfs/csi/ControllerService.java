package org.keelfs.csi;

import static org.keelfs.csi.CsiCalls.failure;
import static org.keelfs.csi.CsiCalls.requireArgument;

import com.google.protobuf.Message;
import com.google.protobuf.Timestamp;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.keelfs.csi.ClaimStore.Claim;
import org.keelfs.csi.ClaimStore.Description;
import org.keelfs.csi.ClaimStore.Kind;
import org.keelfs.csi.proto.ControllerGrpc;
import org.keelfs.csi.proto.CsiProto.CapacityRange;
import org.keelfs.csi.proto.CsiProto.ControllerExpandVolumeRequest;
import org.keelfs.csi.proto.CsiProto.ControllerExpandVolumeResponse;
import org.keelfs.csi.proto.CsiProto.ControllerGetCapabilitiesResponse;
import org.keelfs.csi.proto.CsiProto.ControllerServiceCapability.RPC;
import org.keelfs.csi.proto.CsiProto.CreateSnapshotRequest;
import org.keelfs.csi.proto.CsiProto.CreateSnapshotResponse;
import org.keelfs.csi.proto.CsiProto.CreateVolumeRequest;
import org.keelfs.csi.proto.CsiProto.CreateVolumeResponse;
import org.keelfs.csi.proto.CsiProto.CreatedVolume;
import org.keelfs.csi.proto.CsiProto.DeleteSnapshotRequest;
import org.keelfs.csi.proto.CsiProto.DeleteVolumeRequest;
import org.keelfs.csi.proto.CsiProto.ListSnapshotsRequest;
import org.keelfs.csi.proto.CsiProto.ListSnapshotsResponse;
import org.keelfs.csi.proto.CsiProto.NoFields;
import org.keelfs.csi.proto.CsiProto.ValidateVolumeCapabilitiesRequest;
import org.keelfs.csi.proto.CsiProto.ValidateVolumeCapabilitiesResponse;
import org.keelfs.csi.proto.CsiProto.VolumeContentSource;
import org.keelfs.csi.proto.CsiProto.VolumeSnapshot;
import org.keelfs.schema.Usage;

/**
 * The Controller service of the CSI specification: creates, expands, copies and deletes volumes.
 * Each call is idempotent. The status codes are those of the specification. Thread-safe.
 */
public final class ControllerService extends ControllerGrpc.ControllerImplBase {
    /** The size of a volume whose request names none. */
    private static final long DEFAULT_BYTES = 1L << 30;

    /** The largest quota. */
    private static final long BYTES_MAX = 1L << 50;

    private static final String OUTAGE = "the Keelfs servers do not respond; see `keelfs status`";
    private static final String COPYING =
            "the time of a copy grows with the number of files, or " + OUTAGE;

    /** Begins a token of ListSnapshots. The rest is the ID of the next snapshot. */
    private static final String TOKEN = "from:";

    private final ClaimStore store;
    private final CsiCalls calls;

    public ControllerService(ClaimStore store, CsiCalls calls) {
        this.store = store;
        this.calls = calls;
    }

    @Override
    public void controllerGetCapabilities(
            NoFields request, StreamObserver<ControllerGetCapabilitiesResponse> caller) {
        var response = ControllerGetCapabilitiesResponse.newBuilder();
        for (RPC.Type type :
                List.of(
                        RPC.Type.CREATE_DELETE_VOLUME,
                        RPC.Type.EXPAND_VOLUME,
                        RPC.Type.CREATE_DELETE_SNAPSHOT,
                        RPC.Type.LIST_SNAPSHOTS,
                        RPC.Type.CLONE_VOLUME)) {
            response.addCapabilitiesBuilder().getRpcBuilder().setType(type);
        }
        CsiCalls.reply(caller, response.build());
    }

    // ---- volumes ----

    @Override
    public void createVolume(
            CreateVolumeRequest request, StreamObserver<CreateVolumeResponse> caller) {
        var claim = Claim.named(Kind.VOLUME, request.getName());
        String whySlow = request.hasVolumeContentSource() ? COPYING : OUTAGE;
        calls.run(claim.toString(), whySlow, request, caller, () -> createVolume(claim, request));
    }

    private CreateVolumeResponse createVolume(Claim claim, CreateVolumeRequest request) {
        requireArgument(!request.getName().isEmpty(), "the name is missing");
        Capabilities.requireComplete(request.getVolumeCapabilitiesList());
        refuse(Capabilities.obstacle(request.getVolumeCapabilitiesList()));
        refuse(Capabilities.obstacle(request.getParametersMap(), ClaimParameters.KEEP_DELETED));
        var parameters = new ClaimParameters(request.getParametersMap());
        refuse(Capabilities.obstacle(request.getClassAttributesMap()));
        CapacityRange range = checked(request.getCapacityRange());
        Claim source = sourceOf(request);

        Description found = store.find(claim);
        if (found == null) {
            long least = source == null ? 0 : store.get(source).bytes();
            found = store.create(claim, capacity(range, least), source, parameters);
        } else if (!contains(range, found.bytes()) || !Objects.equals(found.source(), source)) {
            throw failure(
                    Status.ALREADY_EXISTS,
                    "%s exists with another size or source; it has %d bytes"
                            .formatted(claim, found.bytes()));
        } else {
            store.sync();
        }
        var volume =
                CreatedVolume.newBuilder().setVolumeId(claim.id()).setCapacityBytes(found.bytes());
        if (source != null) {
            volume.setContentSource(request.getVolumeContentSource());
        }
        return CreateVolumeResponse.newBuilder().setVolume(volume).build();
    }

    private static void refuse(Optional<String> obstacle) {
        requireArgument(obstacle.isEmpty(), obstacle.orElse(""));
    }

    private static @Nullable Claim sourceOf(CreateVolumeRequest request) {
        VolumeContentSource source = request.getVolumeContentSource();
        if (!request.hasVolumeContentSource()) {
            return null;
        }
        return source.hasSnapshot()
                ? required(Kind.SNAPSHOT, source.getSnapshot().getSnapshotId())
                : required(Kind.VOLUME, source.getVolume().getVolumeId());
    }

    private static Claim required(Kind kind, String id) {
        requireArgument(
                !id.isEmpty(), "the " + kind.name().toLowerCase(Locale.ROOT) + " ID is missing");
        return new Claim(kind, id);
    }

    private static CapacityRange checked(CapacityRange range) {
        requireArgument(
                range.getRequiredBytes() >= 0
                        && range.getLimitBytes() >= 0
                        && contains(range, range.getRequiredBytes()),
                "the capacity is negative, or its limit is below the required size");
        return range;
    }

    private static boolean contains(CapacityRange range, long bytes) {
        return bytes >= range.getRequiredBytes()
                && (range.getLimitBytes() == 0 || bytes <= range.getLimitBytes());
    }

    /**
     * Chooses a size within the range. It is not rounded to the blocks of its quota, because
     * Kubernetes restores a snapshot only into a claim that requests at least the snapshot's size.
     *
     * @param least the size of the volume or snapshot to copy, or 0
     */
    private static long capacity(CapacityRange range, long least) {
        long required = range.getRequiredBytes();
        long limit = range.getLimitBytes() == 0 ? BYTES_MAX : range.getLimitBytes();
        long usual = least > 0 ? least : DEFAULT_BYTES;
        long bytes = required == 0 ? Math.min(usual, limit) : required;
        if (bytes > BYTES_MAX) {
            throw failure(Status.OUT_OF_RANGE, "the size may be at most 1 PiB");
        }
        if (Usage.blocksOf(bytes) < Usage.blocksOf(least)) {
            throw failure(
                    Status.OUT_OF_RANGE,
                    "a copy must be at least as large as its source, which has %d bytes"
                            .formatted(least));
        }
        return bytes;
    }

    @Override
    public void deleteVolume(DeleteVolumeRequest request, StreamObserver<NoFields> caller) {
        delete(Kind.VOLUME, request.getVolumeId(), request, caller);
    }

    private void delete(Kind kind, String id, Message request, StreamObserver<NoFields> caller) {
        calls.run(
                new Claim(kind, id).toString(),
                OUTAGE,
                request,
                caller,
                () -> {
                    store.delete(required(kind, id));
                    return NoFields.getDefaultInstance();
                });
    }

    @Override
    public void controllerExpandVolume(
            ControllerExpandVolumeRequest request,
            StreamObserver<ControllerExpandVolumeResponse> caller) {
        String object = new Claim(Kind.VOLUME, request.getVolumeId()).toString();
        calls.run(object, OUTAGE, request, caller, () -> expand(request));
    }

    private ControllerExpandVolumeResponse expand(ControllerExpandVolumeRequest request) {
        Claim claim = required(Kind.VOLUME, request.getVolumeId());
        requireArgument(request.hasCapacityRange(), "the capacity is missing");
        if (request.hasVolumeCapability()) {
            refuse(Capabilities.obstacle(List.of(request.getVolumeCapability())));
        }
        CapacityRange range = checked(request.getCapacityRange());
        Description old = store.get(claim);
        long bytes = old.bytes();
        if (range.getRequiredBytes() > bytes) {
            bytes = capacity(range, 0);
            store.expand(claim, old, bytes);
        } else {
            store.sync();
        }
        return ControllerExpandVolumeResponse.newBuilder().setCapacityBytes(bytes).build();
    }

    @Override
    public void validateVolumeCapabilities(
            ValidateVolumeCapabilitiesRequest request,
            StreamObserver<ValidateVolumeCapabilitiesResponse> caller) {
        String object = new Claim(Kind.VOLUME, request.getVolumeId()).toString();
        calls.run(object, OUTAGE, request, caller, () -> validate(request));
    }

    private ValidateVolumeCapabilitiesResponse validate(ValidateVolumeCapabilitiesRequest request) {
        Claim claim = required(Kind.VOLUME, request.getVolumeId());
        Capabilities.requireComplete(request.getVolumeCapabilitiesList());
        if (request.getVolumeContextMap().get(CsiNodeService.PATH) instanceof String path) {
            store.requireDirectory(CsiNodeService.checkedPath(path));
        } else {
            var _ = store.get(claim);
        }
        var response = ValidateVolumeCapabilitiesResponse.newBuilder();
        Capabilities.obstacle(request.getVolumeCapabilitiesList())
                .or(
                        () ->
                                Capabilities.obstacle(
                                        request.getParametersMap(), ClaimParameters.KEEP_DELETED))
                .ifPresentOrElse(
                        response::setMessage,
                        () ->
                                response.getConfirmedBuilder()
                                        .putAllVolumeContext(request.getVolumeContextMap())
                                        .addAllVolumeCapabilities(
                                                request.getVolumeCapabilitiesList())
                                        .putAllParameters(request.getParametersMap()));
        return response.build();
    }

    // ---- snapshots ----

    @Override
    public void createSnapshot(
            CreateSnapshotRequest request, StreamObserver<CreateSnapshotResponse> caller) {
        var claim = Claim.named(Kind.SNAPSHOT, request.getName());
        calls.run(claim.toString(), COPYING, request, caller, () -> createSnapshot(claim, request));
    }

    private CreateSnapshotResponse createSnapshot(Claim claim, CreateSnapshotRequest request) {
        requireArgument(!request.getName().isEmpty(), "the name is missing");
        Claim source = required(Kind.VOLUME, request.getSourceVolumeId());
        refuse(Capabilities.obstacle(request.getParametersMap()));
        Description found = store.find(claim);
        if (found == null) {
            found = store.create(claim, store.get(source).bytes(), source, ClaimParameters.NONE);
        } else if (!source.equals(found.source())) {
            throw failure(Status.ALREADY_EXISTS, claim + " exists, and is of " + found.source());
        } else {
            store.sync();
        }
        return CreateSnapshotResponse.newBuilder().setSnapshot(snapshot(claim, found)).build();
    }

    private static VolumeSnapshot snapshot(Claim claim, Description description) {
        var created = Instant.ofEpochMilli(description.createdMs());
        return VolumeSnapshot.newBuilder()
                .setSnapshotId(claim.id())
                .setSourceVolumeId(Objects.requireNonNull(description.source()).id())
                .setSizeBytes(description.bytes())
                .setCreationTime(
                        Timestamp.newBuilder()
                                .setSeconds(created.getEpochSecond())
                                .setNanos(created.getNano()))
                .setReadyToUse(true)
                .build();
    }

    @Override
    public void deleteSnapshot(DeleteSnapshotRequest request, StreamObserver<NoFields> caller) {
        delete(Kind.SNAPSHOT, request.getSnapshotId(), request, caller);
    }

    @Override
    public void listSnapshots(
            ListSnapshotsRequest request, StreamObserver<ListSnapshotsResponse> caller) {
        String object = "the list of snapshots " + request.getSnapshotId();
        calls.run(object.strip(), OUTAGE, request, caller, () -> listSnapshots(request));
    }

    private ListSnapshotsResponse listSnapshots(ListSnapshotsRequest request) {
        String token = request.getStartingToken();
        requireArgument(request.getMaxEntries() >= 0, "max_entries is negative");
        if (!token.isEmpty() && !token.startsWith(TOKEN)) {
            throw failure(Status.ABORTED, "the starting token is not from this driver");
        }
        Collection<String> ids =
                request.getSnapshotId().isEmpty()
                        ? store.ids(Kind.SNAPSHOT).tailSet(token.replaceFirst(TOKEN, ""))
                        : List.of(request.getSnapshotId());
        var response = ListSnapshotsResponse.newBuilder();
        for (String id : ids) {
            var claim = new Claim(Kind.SNAPSHOT, id);
            VolumeSnapshot each =
                    store.find(claim) instanceof Description found ? snapshot(claim, found) : null;
            if (each == null
                    || !List.of("", each.getSourceVolumeId())
                            .contains(request.getSourceVolumeId())) {
                continue;
            }
            if (request.getMaxEntries() > 0
                    && response.getEntriesCount() == request.getMaxEntries()) {
                return response.setNextToken(TOKEN + id).build();
            }
            response.addEntriesBuilder().setSnapshot(each);
        }
        return response.build();
    }
}
