package org.keelfs.metadata.session;

import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.keelfs.base.BoundedMap;
import org.keelfs.model.SessionId;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.PackRunStatus;

/**
 * Remembers the latest run of the packer, which converts chunks to erasure-coded chunks (packs), as
 * reported during this leader term. One run is kept per volume and certificate, so that a
 * certificate holder with many runs cannot displace the runs of another. Confined to the service's
 * executor.
 */
public final class PackRuns {
    /** The limit of the VolumeDetails message. A run takes about 300 bytes. */
    private static final int RUNS_MAX = 1_024;

    private record RunOwner(int volume, String holder) {}

    private record LastRun(SessionId session, PackRunStatus status) {}

    private final Map<RunOwner, LastRun> runs = BoundedMap.lru(RUNS_MAX);
    private final Predicate<SessionId> isConnected;

    PackRuns(Predicate<SessionId> isConnected) {
        this.isConnected = isConnected;
    }

    /**
     * Records the packer run in a session's report, if it has one.
     *
     * @param holder the name in the session's certificate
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
