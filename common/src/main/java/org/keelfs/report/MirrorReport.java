package org.keelfs.report;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.keelfs.base.Printable;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MirrorProto.MirrorRole;
import org.keelfs.wire.proto.MirrorProto.MirrorStatus;

/**
 * The state of a volume's mirror at one site. The field names are part of the JSON output.
 *
 * @param role source, frozen, copy, restoring or rehearsal
 * @param peer the other site, as CLUSTER/VOLUME; empty until a source has reported
 * @param holdsMs the time at which the source was equal to the copy, in milliseconds since 1970; 0
 *     until the first copy is complete
 * @param ageSeconds the time since then, or else since the mirror was set up
 */
public record MirrorReport(
        String volume,
        String role,
        String peer,
        long holdsMs,
        double ageSeconds,
        double maxAgeSeconds,
        boolean healthy,
        String summary) {
    /** Begins the names of the snapshots that a mirror takes at both sites. */
    public static final String SNAPSHOT_PREFIX = "keelfs-mirror-";

    public static List<MirrorReport> of(StatusReply status) {
        return status.getMirrorsList().stream().map(MirrorReport::of).toList();
    }

    public static MirrorReport of(MirrorStatus mirror) {
        boolean isTooOld = mirror.getMaxAgeMs() != 0 && mirror.getAgeMs() > mirror.getMaxAgeMs();
        return new MirrorReport(
                mirror.getVolume(),
                mirror.getRole().name().replace("MIRROR_", "").toLowerCase(Locale.ROOT),
                mirror.getPeer(),
                mirror.getHasCopy() ? mirror.getCurrentMs() : 0,
                mirror.getAgeMs() / 1e3,
                mirror.getMaxAgeMs() / 1e3,
                !isTooOld && !mirror.getSuperseded(),
                Printable.of(summary(mirror, isTooOld)));
    }

    static List<Concern> problems(StatusReply status) {
        return of(status).stream()
                .filter(each -> !each.healthy)
                .map(each -> new Concern("mirror:" + each.volume, each.summary, Duration.ZERO))
                .toList();
    }

    /** Says which state of the source the copy has. */
    public static String holds(MirrorStatus mirror) {
        Instant time = Instant.ofEpochMilli(mirror.getCurrentMs()).truncatedTo(ChronoUnit.SECONDS);
        return mirror.getHasCopy()
                ? "holds %s (%s old)".formatted(time, time(mirror.getAgeMs()))
                : "has no complete copy after " + time(mirror.getAgeMs());
    }

    private static String summary(MirrorStatus mirror, boolean isTooOld) {
        String volume = mirror.getVolume();
        if (mirror.getMaxAgeMs() == 0) {
            return "mirror %s is a copy that waits for `keelfs mirror add` and `run` at its source"
                    .formatted(volume);
        }
        boolean sends =
                mirror.getRole() == MirrorRole.MIRROR_SOURCE
                        || (mirror.getRole() == MirrorRole.MIRROR_FROZEN
                                && !mirror.getSuperseded());
        var parts = new ArrayList<String>();
        parts.add(
                holds(mirror)
                        + (isTooOld ? ", above the limit of " + time(mirror.getMaxAgeMs()) : ""));
        switch (mirror.getRole()) {
            case MIRROR_FROZEN ->
                    parts.add(
                            mirror.getSuperseded()
                                    ? "the other site was promoted, so this one is read-only: see keelfs mirror demote "
                                            + volume
                                            + " --dry-run"
                                    : "read-only for a switch");
            case MIRROR_RESTORING -> parts.add("a promotion is unfinished: run it again");
            case MIRROR_REHEARSAL ->
                    parts.add(
                            "paused until `keelfs mirror demote "
                                    + volume
                                    + "` ends the rehearsal");
            default -> {}
        }
        if (!mirror.getLacks().isEmpty()) {
            parts.add("the copy's cluster lacks " + mirror.getLacks());
        }
        if (mirror.getSilentMs() != 0) {
            parts.add("`keelfs mirror run` has not reported for " + time(mirror.getSilentMs()));
        } else if (!mirror.getActivity().isEmpty()) {
            parts.add(mirror.getActivity());
        }
        return "mirror %s %s %s %s"
                .formatted(
                        volume,
                        sends ? "->" : "<-",
                        mirror.getPeer().isEmpty() ? "its copy" : mirror.getPeer(),
                        String.join("; ", parts));
    }

    private static String time(long ms) {
        return Units.time(Duration.ofSeconds(ms / 1_000));
    }
}
