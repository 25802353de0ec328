package org.keelfs.cli.snapshot;

import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.config.Quantity;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.ScheduleValue;
import org.keelfs.wire.proto.SnapshotProto.SnapshotRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** The command {@code keelfs snapshot schedule}. */
@Command(
        name = "schedule",
        footer = "%nExample: keelfs snapshot schedule --keep 1h:24,1d:30",
        description = {
            "Shows or sets the schedule by which the metadata server makes and deletes snapshots.",
            "It deletes only snapshots that it has created, and only after creating a new one."
        })
final class ScheduleCommand implements Callable<Integer> {
    /** The limit imposed by the request message. */
    private static final int KEEP_BYTES_MAX = 255;

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Option(
            names = "--keep",
            paramLabel = "PERIOD:COUNT,...",
            converter = Rules.class,
            description =
                    "15m:8,1d:30 keeps one snapshot for each of the last eight 15-minute"
                            + " periods and each of the last 30 days.")
    @Nullable String keep;

    @Option(names = "--off", description = "End the schedule. Its snapshots stay.")
    boolean off;

    @Mixin final JsonOption json = new JsonOption();

    /**
     * @param keep the schedule, or null if the volume has none
     * @param failure why the last attempt failed, or null if it did not
     */
    private record ShownSchedule(String volume, @Nullable String keep, @Nullable String failure) {}

    /** Writes periods such as {@code 1w} or {@code 1h30m} in the one form that the server takes. */
    static final class Rules implements ITypeConverter<String> {
        private static final Pattern PERIOD = Pattern.compile("[^,:]+(?=:)");

        @Override
        public String convert(String text) {
            try {
                return PERIOD.matcher(text.replace(" ", ""))
                        .replaceAll(
                                period ->
                                        Quantity.TIME.format(Quantity.TIME.parse(period.group())));
            } catch (IllegalArgumentException e) {
                throw new TypeConversionException(e.getMessage());
            }
        }
    }

    @Override
    public Integer call() throws Exception {
        if (keep != null && off) {
            throw new CliException(ExitCode.USAGE, "give --keep or --off, not both");
        }
        if (keep != null && keep.getBytes(StandardCharsets.UTF_8).length > KEEP_BYTES_MAX) {
            throw new CliException(ExitCode.USAGE, "this schedule is too long");
        }
        try (var to = SnapshotCommand.connect(options)) {
            if (keep != null || off) {
                var schedule =
                        SnapshotRequest.Schedule.newBuilder()
                                .setKeep(Objects.requireNonNullElse(keep, ""))
                                .setOff(off);
                SnapshotCommand.warn(
                        to.server()
                                .changeSnapshots(
                                        SnapshotRequest.newBuilder()
                                                .setVolume(to.volume())
                                                .setSchedule(schedule)));
            }
            return show(to.volume(), to.server().snapshots(to.volume(), false));
        }
    }

    private int show(String volume, ListSnapshotsReply list) {
        if (!list.getMayManage()) {
            throw new CliException(
                    ExitCode.REFUSED, "this needs the role root, or the owner of a private volume");
        }
        ScheduleValue schedule = list.getSchedule();
        boolean fails = !schedule.getFailure().isEmpty();
        if (json.isSet()) {
            JsonOutput.print(
                    new ShownSchedule(
                            volume,
                            list.hasSchedule() ? schedule.getKeep() : null,
                            fails ? schedule.getFailure() : null));
        } else {
            System.out.println(
                    Printable.of(
                            "the volume "
                                    + volume
                                    + (list.hasSchedule()
                                            ? " keeps " + schedule.getKeep()
                                            : " has no schedule")
                                    + (fails
                                            ? "; the last attempt has failed: "
                                                    + schedule.getFailure()
                                            : "")));
        }
        return fails && keep == null ? ExitCode.UNHEALTHY : ExitCode.OK;
    }
}
