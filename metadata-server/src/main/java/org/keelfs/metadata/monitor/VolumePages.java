package org.keelfs.metadata.monitor;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.port.HttpCall;
import org.keelfs.report.PackReport;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.DeviceStatus;
import org.keelfs.wire.proto.MetadataProto.PackRunCounts;
import org.keelfs.wire.proto.MetadataProto.PackRunStatus;
import org.keelfs.wire.proto.MetadataProto.VolumeDetails;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;

/**
 * Serves the dashboard's read-only pages about block devices and erasure-coded chunks (packs).
 * Thread-safe.
 */
record VolumePages(OwnCalls calls, ObjectMapper json) {
    /**
     * @param usedBytes null for a shared device, which does not track its usage
     * @param moreUsers number of users omitted from the list
     */
    record DeviceLine(
            String name,
            boolean shared,
            long sizeBytes,
            @Nullable Long usedBytes,
            List<String> users,
            int moreUsers) {
        static DeviceLine of(DeviceStatus device) {
            return new DeviceLine(
                    device.getName(),
                    device.getShared(),
                    device.getSizeBytes(),
                    device.getShared() ? null : device.getUsedBytes(),
                    device.getUsersList(),
                    device.getMoreUsers());
        }
    }

    /**
     * @param more the volume may have further devices
     */
    record VolumeDevices(List<DeviceLine> devices, boolean more) {
        static VolumeDevices of(VolumeDetails details) {
            return new VolumeDevices(
                    details.getDevicesList().stream().map(DeviceLine::of).toList(),
                    details.getMoreDevices());
        }
    }

    /**
     * @param state running, finished or interrupted
     * @param reportedMs milliseconds since 1970
     */
    record RunLine(
            String holder,
            String state,
            long reportedMs,
            long chunks,
            long dataBytes,
            long storedBytes,
            long failedFiles) {
        static RunLine of(PackRunStatus run) {
            PackRunCounts counts = run.getCounts();
            String unfinished = run.getSessionOpen() ? "running" : "interrupted";
            return new RunLine(
                    run.getHolder(),
                    counts.getFinished() ? "finished" : unfinished,
                    run.getReportedMs(),
                    counts.getChunks(),
                    counts.getDataBytes(),
                    counts.getStoredBytes(),
                    counts.getFailedFiles());
        }
    }

    /**
     * @param rules the packing rules, which should be JSON, or empty if there are none
     */
    record VolumePacks(String rules, List<RunLine> runs) {
        static VolumePacks of(VolumeDetails details) {
            return new VolumePacks(
                    details.getPackRules().toStringUtf8(),
                    details.getPackRunsList().stream().map(RunLine::of).toList());
        }
    }

    /**
     * @param encrypted the volume is private
     */
    record OfVolume<T>(String volume, boolean encrypted, T details) {}

    void devices(HttpCall call) throws IOException {
        call.answer(
                200, "application/json", json.writeValueAsBytes(ofEachVolume(VolumeDevices::of)));
    }

    /**
     * @param totals of the cluster
     */
    void packs(HttpCall call, PackReport totals) throws IOException {
        call.answer(
                200,
                "application/json",
                json.writeValueAsBytes(
                        Map.of("totals", totals, "volumes", ofEachVolume(VolumePacks::of))));
    }

    /** Makes one call for each volume, so that the service can handle other calls in between. */
    private <T> List<OfVolume<T>> ofEachVolume(Function<VolumeDetails, T> shown) {
        var all = new ArrayList<OfVolume<T>>();
        for (VolumeInfo volume : ask(VolumeRequest.newBuilder().setList(true)).getVolumesList()) {
            VolumeReply reply = ask(VolumeRequest.newBuilder().setDetails(volume.getId()));
            // The volume may have been removed since the list.
            if (reply.getErrno() == 0) {
                all.add(
                        new OfVolume<>(
                                volume.getName(),
                                !volume.getOwner().isEmpty(),
                                shown.apply(reply.getDetails())));
            }
        }
        return all;
    }

    private VolumeReply ask(VolumeRequest.Builder request) {
        return calls.call(Rpcs.VOLUME, request.build());
    }
}
