package org.keelfs.cli.snapshot;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.VolumeConnection;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.mount.VolumeSnapshots;
import org.keelfs.report.Units;
import org.keelfs.wire.proto.SnapshotProto.ListSnapshotsReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotReply;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs snapshot}. */
@Command(
        name = "snapshot",
        footer = "%nExample: keelfs snapshot create monday",
        description = "Keeps read-only copies of a whole volume under .snapshots in its root.",
        subcommands = {
            SnapshotCommand.CreateSnapshot.class,
            SnapshotCommand.ListSnapshots.class,
            DiffCommand.class,
            SnapshotCommand.DeleteSnapshot.class,
            ScheduleCommand.class
        })
public final class SnapshotCommand {
    /** The maximum length of a name in a request. */
    private static final int NAME_BYTES_MAX = 255;

    /**
     * A snapshot in the output.
     *
     * @param created the creation time, in UTC
     * @param heldBytes an upper bound on the space that it holds, for one replica, or null if this
     *     was not counted
     */
    record ListedSnapshot(
            String name,
            String created,
            boolean scheduled,
            boolean deleting,
            @Nullable Long heldBytes) {
        static ListedSnapshot of(SnapshotValue value, boolean counted) {
            return new ListedSnapshot(
                    value.getName(),
                    Instant.ofEpochMilli(value.getCreatedMs())
                            .truncatedTo(ChronoUnit.SECONDS)
                            .toString(),
                    value.getScheduled(),
                    value.getDeleting(),
                    counted ? value.getHeldBytes() : null);
        }
    }

    /** Throws if a name does not fit into a request. */
    static void requireShort(String name) {
        if (name.getBytes(StandardCharsets.UTF_8).length > NAME_BYTES_MAX) {
            throw new CliException(ExitCode.USAGE, "this name is too long");
        }
    }

    static void warn(SnapshotReply reply) {
        if (!reply.getMessage().isEmpty()) {
            System.err.println("warning: " + Printable.of(reply.getMessage()));
        }
    }

    static VolumeConnection connect(VolumeSession.Options options) throws IOException {
        VolumeConnection connection = options.connect();
        try {
            requireShort(connection.volume());
        } catch (CliException e) {
            connection.close();
            throw e;
        }
        return connection;
    }

    @Command(
            name = "create",
            footer = "%nExample: keelfs snapshot create monday",
            description =
                    "Makes a snapshot that is consistent across all mounts, and prints its name.")
    static final class CreateSnapshot implements Callable<Integer> {
        @Mixin VolumeSession.Options options = new VolumeSession.Options();

        @Parameters(
                arity = "0..1",
                paramLabel = "NAME",
                description = "Name of the snapshot; default: the time in UTC.")
        String name = "";

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws Exception {
            requireShort(name);
            SnapshotReply reply;
            try (var to = connect(options)) {
                reply =
                        to.server()
                                .changeSnapshots(
                                        VolumeSnapshots.creation(name).setVolume(to.volume()));
            }
            warn(reply);
            if (json.isSet()) {
                JsonOutput.print(ListedSnapshot.of(reply.getSnapshot(), false));
            } else {
                System.out.println(Printable.of(reply.getSnapshot().getName()));
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "list",
            footer = "%nExample: keelfs snapshot list --volume projects",
            description = {
                "Lists the snapshots of a volume, the oldest first.",
                "The column HOLDS AT MOST is the size of the data that was overwritten or"
                        + " deleted before the next snapshot, counting one replica. Deleting the"
                        + " snapshot may free less."
            })
    static final class ListSnapshots implements Callable<Integer> {
        @Mixin VolumeSession.Options options = new VolumeSession.Options();

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws Exception {
            ListSnapshotsReply reply;
            try (var to = connect(options)) {
                reply = to.server().snapshots(to.volume(), true);
            }
            List<ListedSnapshot> all =
                    reply.getSnapshotsList().stream()
                            .map(each -> ListedSnapshot.of(each, reply.getMayManage()))
                            .toList();
            if (json.isSet()) {
                JsonOutput.print(all);
                return ExitCode.OK;
            }
            var table =
                    new Table()
                            .left("NAME", "CREATED", "MADE BY")
                            .right("HOLDS AT MOST")
                            .left("STATE");
            for (ListedSnapshot each : all) {
                Long held = each.heldBytes();
                table.add(
                        each.name(),
                        each.created(),
                        each.scheduled() ? "schedule" : "command",
                        held == null ? "-" : Units.bytes(held),
                        each.deleting() ? "deleting" : "ready");
            }
            table.print();
            return ExitCode.OK;
        }
    }

    @Command(
            name = "remove",
            description =
                    "Permanently deletes snapshots. The server then frees their space gradually.")
    static final class DeleteSnapshot implements Callable<Integer> {
        @Mixin VolumeSession.Options options = new VolumeSession.Options();

        @Parameters(
                arity = "1..*",
                paramLabel = "NAME",
                description = "Names of the snapshots. If any name is unknown, nothing is deleted.")
        List<String> names = new ArrayList<>();

        @Override
        public Integer call() throws Exception {
            try (var to = connect(options)) {
                List<SnapshotValue> all =
                        to.server().snapshots(to.volume(), false).getSnapshotsList();
                for (SnapshotValue found :
                        names.stream()
                                .distinct()
                                .map(name -> find(all, to.volume(), name))
                                .toList()) {
                    var _ =
                            to.server()
                                    .changeSnapshots(
                                            VolumeSnapshots.deletion(found).setVolume(to.volume()));
                }
            }
            return ExitCode.OK;
        }

        private static SnapshotValue find(List<SnapshotValue> all, String volume, String name) {
            return all.stream()
                    .filter(each -> !each.getDeleting() && each.getName().equals(name))
                    .findAny()
                    .orElseThrow(
                            () ->
                                    new CliException(
                                            ExitCode.NOT_FOUND,
                                            "the volume %s has no snapshot '%s'; nothing is deleted"
                                                    .formatted(volume, name)));
        }
    }
}
