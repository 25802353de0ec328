package org.keelfs.metadata.monitor;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.keelfs.port.HttpCall;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsRequest;

/** The dashboard's calls about snapshots. The page changes nothing. Thread-safe. */
record SnapshotsPage(OwnCalls calls, ObjectMapper json) {
    /**
     * @param keep the schedule's retention setting, or empty if there is no schedule
     */
    record VolumeLine(String volume, int snapshots, long newestMs, String keep, String failure) {}

    /**
     * @param created milliseconds since 1970
     */
    record SnapshotLine(
            String name, long created, boolean scheduled, boolean deleting, long heldBytes) {}

    /**
     * Lists the snapshots of the volume that the query names. Without a query, the response
     * summarizes all volumes.
     */
    void answer(HttpCall call) throws IOException {
        String volume = URLDecoder.decode(call.query(), StandardCharsets.UTF_8);
        ListSnapshotsReply reply =
                calls.call(
                        Rpcs.LIST_SNAPSHOTS,
                        ListSnapshotsRequest.newBuilder()
                                .setVolume(volume)
                                .setSummaries(volume.isEmpty())
                                .setSpace(true)
                                .build());
        if (reply.getErrno() != 0) {
            call.answer(404, "text/plain; charset=utf-8", reply.getMessage() + "\n");
            return;
        }
        List<?> lines =
                volume.isEmpty()
                        ? reply.getSummariesList().stream()
                                .map(
                                        each ->
                                                new VolumeLine(
                                                        each.getVolume(),
                                                        each.getSnapshots(),
                                                        each.getNewestMs(),
                                                        each.getSchedule().getKeep(),
                                                        each.getSchedule().getFailure()))
                                .toList()
                        : reply.getSnapshotsList().stream()
                                .map(
                                        each ->
                                                new SnapshotLine(
                                                        each.getName(),
                                                        each.getCreatedMs(),
                                                        each.getScheduled(),
                                                        each.getDeleting(),
                                                        each.getHeldBytes()))
                                .toList();
        call.answer(200, "application/json", json.writeValueAsBytes(lines));
    }
}
