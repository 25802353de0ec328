package org.keelfs.report;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.keelfs.base.Plural;
import org.keelfs.base.Printable;
import org.keelfs.wire.proto.MetadataProto.ConflictsValue;
import org.keelfs.wire.proto.MetadataProto.MountStatus;
import org.keelfs.wire.proto.MetadataProto.RestartsValue;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.StoppedJobValue;

/**
 * Describes suspended sessions, stuck lease recalls, conflicts, stopped jobs, restarts of mounts
 * and throttled clients for the status and for alerts. None of these makes the cluster unhealthy.
 */
public final class SessionReport {
    /**
     * A recall counts as stuck after this time, which is longer than the server waits for an
     * unresponsive mount.
     */
    private static final long STUCK_MS = 15_000;

    private SessionReport() {}

    /** Whether {@link #lines} names this mount. */
    public static boolean isNotable(MountStatus mount) {
        return mount.getSuspended()
                || mount.getRecallMs() >= STUCK_MS
                || mount.getConflicts().getCount() > 0
                || mount.getStoppedJobs().getCount() != 0
                || mount.getRestarts().getCrashedMs() != 0;
    }

    /** The lines for {@code keelfs status}. */
    public static List<String> lines(StatusReply status) {
        var all = new ArrayList<>(alerts(status));
        for (MountStatus mount : status.getMountsList()) {
            if (mount.getSuspended()) {
                all.add(
                        new Concern(
                                "suspended:" + mount.getSession(),
                                "%s is suspended, and resumes when its host returns; if it never will: keelfs session evict %d"
                                        .formatted(name(mount), mount.getSession()),
                                Duration.ZERO));
            }
            RestartsValue history = mount.getRestarts();
            if (history.getLastMs() > history.getCrashedMs()) {
                String text =
                        "%s was restarted at %s, and runs version %s"
                                .formatted(
                                        name(mount),
                                        time(history.getLastMs()),
                                        Printable.of(mount.getVersion()));
                all.add(new Concern("restart:" + mount.getSession(), text, Duration.ZERO));
            }
        }
        return ProblemLines.summedUp(all);
    }

    /**
     * One alert for each mount with recent conflicts or a recent crash, each stopped job, each
     * stuck recall, and each throttled holder.
     */
    public static List<Concern> alerts(StatusReply status) {
        var alerts = new ArrayList<Concern>();
        for (MountStatus mount : status.getMountsList()) {
            if (mount.getConflicts().getCount() > 0) {
                alerts.add(conflicts(mount));
            }
            alerts.addAll(stoppedJobs(mount));
            if (mount.getRestarts().getCrashedMs() != 0) {
                alerts.add(crash(mount));
            }
            if (mount.getSuspended() && mount.getBusyDirectoriesCount() > 0) {
                alerts.add(busy(mount));
            }
            if (!mount.getSuspended() && mount.getRecallMs() >= STUCK_MS) {
                alerts.add(stuck(mount));
            }
        }
        if (status.getLeaseLimit() > 0) {
            alerts.add(
                    new Concern(
                            "leases",
                            "leases are recalled for lack of capacity, so mounts cache less: the limit is %,d; %s"
                                    .formatted(
                                            status.getLeaseLimit(),
                                            status.getLeaseLimit() < 1_000_000
                                                    ? "raise the setting heap of all metadata servers"
                                                    : "lower inodes-max on the mounts that scan many files"),
                            Duration.ofHours(1)));
        }
        for (var each : status.getThrottledList()) {
            String text =
                    "%s is throttled: it is above its budget for %s"
                            .formatted(each.getHolder(), each.getResource());
            alerts.add(
                    new Concern(
                            "throttled:" + each.getHolder() + ":" + each.getResource(),
                            text,
                            Duration.ofMinutes(2)));
        }
        return alerts;
    }

    /**
     * Includes the name in the mount's certificate, because a mount can choose the host name that
     * it reports, but not that one.
     */
    private static Concern stuck(MountStatus mount) {
        String text =
                "%s has not returned a recalled lease for %s, and other mounts wait%s"
                        .formatted(
                                name(mount),
                                Units.time(Duration.ofMillis(mount.getRecallMs())),
                                mount.getCertificate().isEmpty()
                                        ? ""
                                        : "; its certificate is " + mount.getCertificate());
        return new Concern("recall:" + mount.getSession(), text, Duration.ZERO);
    }

    /** The alert for a suspended mount whose directories under construction keep others out. */
    private static Concern busy(MountStatus mount) {
        String text =
                "busy: other hosts last got EBUSY in %s, which %s was building when it became unreachable; if that host never returns: keelfs session evict %d"
                        .formatted(
                                Printable.of(String.join(", ", mount.getBusyDirectoriesList())),
                                name(mount),
                                mount.getSession());
        return new Concern("busy:" + mount.getSession(), text, Duration.ZERO);
    }

    private static Concern conflicts(MountStatus mount) {
        ConflictsValue conflicts = mount.getConflicts();
        String text =
                "conflict: %s was unreachable, and has lost unsaved changes or locks of %s (%s%s) at %s: see its log, and lost+found"
                        .formatted(
                                name(mount),
                                Plural.of(conflicts.getCount(), "file"),
                                Printable.of(String.join(", ", conflicts.getPathsList())),
                                conflicts.getCount() > conflicts.getPathsCount() ? ", ..." : "",
                                time(conflicts.getLastMs()));
        return new Concern(
                "conflict:" + mount.getSession() + ":" + conflicts.getLastMs(),
                text,
                Duration.ZERO);
    }

    private static List<Concern> stoppedJobs(MountStatus mount) {
        var all = new ArrayList<Concern>();
        // The key has no session, because a stop outlasts an eviction and a crash of its mount.
        String key = "stopped:" + name(mount) + ":";
        for (StoppedJobValue job : mount.getStoppedJobs().getJobsList()) {
            String text =
                    "stopped: job %d%s on %s gets EIO for all changes, because %s: restart it, or run there: keelfs job release %s %d"
                            .formatted(
                                    job.getJob(),
                                    owner(job),
                                    name(mount),
                                    Printable.of(job.getReason()),
                                    Printable.of(mount.getDirectory()),
                                    job.getJob());
            all.add(new Concern(key + job.getJob(), text, Duration.ZERO));
        }
        int more = mount.getStoppedJobs().getCount() - all.size();
        if (more > 0) {
            String text =
                    "stopped: %s on %s: see keelfs job list there"
                            .formatted(Plural.of(more, "more job"), name(mount));
            all.add(new Concern(key + "more", text, Duration.ZERO));
        }
        return all;
    }

    private static String owner(StoppedJobValue job) {
        String program = job.getProgram().isEmpty() ? "" : Printable.of(job.getProgram()) + ", ";
        return job.getUid() == -1
                ? ""
                : " (" + program + "uid " + Integer.toUnsignedString(job.getUid()) + ")";
    }

    private static Concern crash(MountStatus mount) {
        RestartsValue history = mount.getRestarts();
        String text =
                "crash: %s crashed at %s (%s so far), and a new process has taken over%s"
                        .formatted(
                                name(mount),
                                time(history.getCrashedMs()),
                                Plural.of(history.getCrashes(), "crash", "crashes"),
                                history.getLostFiles() == 0
                                        ? ""
                                        : "; "
                                                + Plural.of(history.getLostFiles(), "file")
                                                + " may have lost unsaved changes or locks: see its log");
        return new Concern(
                "crash:" + name(mount) + ":" + history.getCrashedMs(), text, Duration.ZERO);
    }

    private static Instant time(long epochMs) {
        return Instant.ofEpochMilli(epochMs).truncatedTo(ChronoUnit.SECONDS);
    }

    private static String name(MountStatus mount) {
        return Printable.of(ClusterReport.location(mount).strip());
    }
}
