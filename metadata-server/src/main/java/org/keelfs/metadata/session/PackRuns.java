package org.keelfs.metadata.session;

import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.keelfs.base.BoundedMap;
import org.keelfs.model.SessionId;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.PackRunStatus;

/**
 * The last run of the packer for each volume and certificate, from the reports of this term. So a
 * holder with many runs hides none of another one. Confined to the service's executor.
 */
public final class PackRuns {
    /** The limit of VolumeDetails. A run takes about 300 bytes. */
    private static final int RUNS_MAX = 1_024;

    private record RunOwner(int volume, String holder) {}

    private record LastRun(SessionId session, PackRunStatus status) {}

    private final Map<RunOwner, LastRun> runs = BoundedMap.lru(RUNS_MAX);
    private final Predicate<SessionId> isConnected;

    PackRuns(Predicate<SessionId> isConnected) {
        this.isConnected = isConnected;
    }

    /**
     * Takes the report of any session.
     *
     * @param holder the name in its certificate
     * @param wallMs milliseconds since 1970
     */
    public void onReport(
            SessionId session, int volume, String holder, MountReport report, long wallMs) {
        if (report.hasPackRun()) {
            var status =
                    PackRunStatus.newBuilder()
                            .setHolder(holder)
                            .setReportedMs(wallMs)
                            .setCounts(report.getPackRun());
            runs.put(new RunOwner(volume, holder), new LastRun(session, status.build()));
        }
    }

    /** The runs in a volume. */
    public List<PackRunStatus> in(int volume) {
        return runs.entrySet().stream()
                .filter(each -> each.getKey().volume == volume)
                .map(Map.Entry::getValue)
                .map(
                        run ->
                                run.status.toBuilder()
                                        .setSessionOpen(isConnected.test(run.session))
                                        .build())
                .toList();
    }
}
