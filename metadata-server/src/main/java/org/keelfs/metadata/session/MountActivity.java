package org.keelfs.metadata.session;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import org.keelfs.metadata.monitor.ClockDifference;
import org.keelfs.metrics.Latencies;
import org.keelfs.schema.SessionRow;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.MountStatus;
import org.keelfs.wire.proto.MetadataProto.OperationsReport;
import org.keelfs.wire.proto.MetadataProto.OperationsStatus;

/**
 * Derives the operation rates and latencies of one mount for the status. A mount reports cumulative
 * counters with each session renewal, and this class turns the difference between two reports into
 * rates. Confined to the executor.
 */
public final class MountActivity {
    /** Rates are averaged over at least this time. A busy mount renews once a second. */
    private static final long WINDOW_NS = 4_000_000_000L;

    /** Number of operation kinds: reads, writes, syncs and namespace operations. */
    private static final int KINDS = 4;

    /** As in metadata.proto. */
    private static final int BUSY_DIRECTORIES_MAX = 3;

    private final SequencedSet<String> busyDirectories = new LinkedHashSet<>();
    private MountReport last;
    private final ClockDifference clock = new ClockDifference();
    private MountReport windowStart = MountReport.getDefaultInstance();
    private long windowStartNs;
    private List<OperationsStatus> rates = List.of();

    /** The latencies of the operations that the rates cover. */
    private List<Latencies> times = List.of();

    /**
     * @param site stands in for the mount's first report to this leader
     */
    MountActivity(SessionRow.MountSite site) {
        last = MountReport.newBuilder().setHost(site.host()).setDirectory(site.directory()).build();
    }

    /** Notes that another mount was refused in a directory that this suspended one is building. */
    void onBusy(String directory) {
        busyDirectories.addLast(directory);
        if (busyDirectories.size() > BUSY_DIRECTORIES_MAX) {
            busyDirectories.removeFirst();
        }
    }

    /** Begins a suspension, in which no directory has been busy yet. */
    public void onSuspended() {
        busyDirectories.clear();
    }

    /** Processes a report from the mount. */
    public void onReport(MountReport report, long nowNs, long wallMs) {
        // Keep only the counters, which are all that the rates need.
        var counts = MountReport.newBuilder().addAllOperations(report.getOperationsList()).build();
        last = report.toBuilder().clearMissed().clearAccesses().build();
        clock.onMessage(report.getTimeMs(), wallMs);
        if (windowStartNs == 0) {
            windowStart = counts;
            windowStartNs = nowNs;
        } else if (nowNs - windowStartNs >= WINDOW_NS) {
            times = times(windowStart, report);
            rates = rates(windowStart, report, times, (nowNs - windowStartNs) / 1e9);
            windowStart = counts;
            windowStartNs = nowNs;
        }
    }

    private static List<Latencies> times(MountReport before, MountReport after) {
        var times = new ArrayList<Latencies>();
        int kinds = Math.min(before.getOperationsCount(), after.getOperationsCount());
        for (int i = 0; i < kinds; i++) {
            times.add(latencies(after.getOperations(i)).since(latencies(before.getOperations(i))));
        }
        return times;
    }

    private static List<OperationsStatus> rates(
            MountReport before, MountReport after, List<Latencies> times, double seconds) {
        var rates = new ArrayList<OperationsStatus>();
        for (int i = 0; i < times.size(); i++) {
            OperationsReport old = before.getOperations(i);
            OperationsReport now = after.getOperations(i);
            Latencies more = times.get(i);
            rates.add(
                    OperationsStatus.newBuilder()
                            .setPerSecond(more.count() / seconds)
                            .setBytesPerSecond(
                                    (long) (Math.max(0, now.getBytes() - old.getBytes()) / seconds))
                            .setP50Us(more.quantileNs(0.5) / 1_000)
                            .setP99Us(more.quantileNs(0.99) / 1_000)
                            .build());
        }
        return rates;
    }

    private static Latencies latencies(OperationsReport report) {
        return Latencies.of(
                report.getLatencies().getCountsList(), report.getLatencies().getSumNs());
    }

    /** Host and directory of the mount, or an empty string before its first report. */
    public String location() {
        return last.getHost().isEmpty() ? "" : last.getHost() + ":" + last.getDirectory();
    }

    /** Numbers of the nodes that the mount cannot reach. */
    public List<Integer> unreachableNodes() {
        return last.getUnreachableNodesList();
    }

    /** The operations of all these mounts together, by kind. */
    public static List<OperationsStatus> together(List<MountActivity> mounts) {
        var all = new ArrayList<OperationsStatus>();
        for (int kind = 0; kind < KINDS; kind++) {
            Latencies times = Latencies.NONE;
            double perSecond = 0;
            long bytesPerSecond = 0;
            for (MountActivity mount : mounts) {
                if (kind < mount.rates.size()) {
                    times = times.plus(mount.times.get(kind));
                    perSecond += mount.rates.get(kind).getPerSecond();
                    bytesPerSecond += mount.rates.get(kind).getBytesPerSecond();
                }
            }
            all.add(
                    OperationsStatus.newBuilder()
                            .setPerSecond(perSecond)
                            .setBytesPerSecond(bytesPerSecond)
                            .setP50Us(times.quantileNs(0.5) / 1_000)
                            .setP99Us(times.quantileNs(0.99) / 1_000)
                            .build());
        }
        return all;
    }

    /** Everything that was reported. */
    public MountStatus.Builder status() {
        return MountStatus.newBuilder()
                .setHost(last.getHost())
                .setDirectory(last.getDirectory())
                .setVersion(last.getVersion())
                .setNetwork(last.getNetwork())
                .setConflicts(last.getConflicts())
                .setRestarts(last.getRestarts())
                .setStoppedJobs(last.getStoppedJobs())
                .addAllBusyDirectories(busyDirectories)
                .addAllOperations(rates)
                .addAllWaits(last.getWaitsList())
                .setClockAheadMs(clock.aheadMs())
                .setCertificateUntilMs(last.getCertificateUntilMs());
    }
}
