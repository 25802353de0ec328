package org.keelfs.cli.volume;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeRemoval;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.VolumesProto.VolumeRemoveRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "remove",
        description = {
            "Permanently removes a volume with all its files and snapshots. Asks for the"
                    + " volume's name first.",
            "An administrator may remove any volume, and users their own private ones. The"
                    + " server frees the space gradually, even after Ctrl-C."
        })
final class VolumeRemove implements Callable<Integer> {
    /** The interval at which the progress is polled. */
    private static final long POLL_MS = 250;

    @Mixin AdminOptions admin = new AdminOptions();

    @Parameters(paramLabel = "VOLUME", description = "Name of the volume.")
    String name = "";

    @Option(names = "--yes", description = "Do not ask for the name.")
    boolean yes;

    @Option(
            names = "--force",
            description = "Remove the volume even if it is mounted. Its mounts then return ENODEV.")
    boolean force;

    @Override
    public Integer call() throws Exception {
        try (var server = admin.connectAsAdminOrUser()) {
            VolumeReply all = VolumeListing.all(server);
            VolumeInfo volume = named(all.getVolumesList().stream());
            if (volume != null) {
                remove(server, volume);
            } else {
                volume = named(all.getRemovalsList().stream().map(VolumeRemoval::getVolume));
            }
            if (volume == null) {
                throw new CliException(ExitCode.NOT_FOUND, "there is no volume '" + name + "'");
            }
            System.err.printf("the volume %s is being removed; this goes on after Ctrl-C%n", name);
            if (!follow(server, volume.getId())) {
                System.err.println(
                        "backups hold its space until newer ones replace them, or until `keelfs metadata backup --release`");
                return ExitCode.OK;
            }
        }
        System.err.printf(
                "the volume %s is removed; `keelfs status` counts the chunks that nodes have yet to delete%n",
                name);
        return ExitCode.OK;
    }

    private @Nullable VolumeInfo named(Stream<VolumeInfo> volumes) {
        return volumes.filter(each -> each.getName().equals(name)).findFirst().orElse(null);
    }

    private void remove(AdminConnection server, VolumeInfo volume)
            throws IOException, InterruptedException {
        if (!yes) {
            confirm(
                    volume,
                    server.snapshots(name, false).getSnapshotsList().stream()
                            .filter(each -> !each.getDeleting())
                            .count());
        }
        var request =
                VolumeRemoveRequest.newBuilder()
                        .setName(name)
                        .setId(volume.getId())
                        .setForce(force);
        VolumePasswd.tellInvitations(server.removeVolume(request.build()));
        if (admin.isLoggedInUser()) {
            Files.deleteIfExists(LoginFiles.ofThisUser().secret(name));
        }
    }

    private void confirm(VolumeInfo volume, long snapshots) throws IOException {
        String owner =
                volume.getOwner().isEmpty()
                        ? ""
                        : " (private, owner " + Printable.of(volume.getOwner()) + ")";
        System.err.printf(
                "type the name of the volume %s%s to delete all its files%s for ever:%n",
                name, owner, snapshots == 0 ? "" : " and its " + Plural.of(snapshots, "snapshot"));
        requireTyped(name, "nothing is removed");
    }

    /** Reads a line, and throws unless it is the name of the volume. */
    static void requireTyped(String name, String otherwise) throws IOException {
        String typed =
                new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))
                        .readLine();
        if (typed == null || !typed.strip().equals(name)) {
            throw new CliException(
                    ExitCode.USAGE, otherwise + ": type the volume's name, or add --yes");
        }
    }

    /** Shows the progress until the removal is over. Returns false if it waits for backups. */
    private static boolean follow(AdminConnection server, int id) throws InterruptedException {
        var line = new TerminalLine();
        while (true) {
            Optional<VolumeRemoval> removal =
                    VolumeListing.all(server).getRemovalsList().stream()
                            .filter(each -> each.getVolume().getId() == id)
                            .findAny();
            if (removal.isEmpty() || removal.get().getHeld()) {
                line.show("");
                return removal.isEmpty();
            }
            line.show(VolumeListing.describe(removal.get()));
            Poll.pause(Duration.ofMillis(POLL_MS));
        }
    }
}
