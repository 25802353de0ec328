package org.keelfs.cli.volume;

import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.report.ReplicationReport;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.VolumesProto.VolumeReplication;
import org.keelfs.wire.proto.VolumesProto.VolumeSetRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs volume set}. */
@Command(
        name = "set",
        footer = "%nExample: keelfs volume set main --replicas 3",
        description = {
            "Changes the number of replicas or the disk class of a volume and its snapshots, online."
                    + " Erasure-coded chunks (packs) are unchanged.",
            "The server continues after Ctrl-C, and `keelfs status` shows the progress."
        })
final class VolumeSet implements Callable<Integer> {
    private static final Duration POLL = Duration.ofMillis(500);

    @Mixin AdminOptions admin = new AdminOptions();

    @Parameters(paramLabel = "VOLUME", description = "Name of the volume.")
    String name = "";

    @Option(
            names = "--replicas",
            paramLabel = "R",
            description =
                    "Replicas of each chunk, from 1 to 7. Three replicas survive the loss"
                            + " of one node, and five the loss of two.")
    @Nullable Integer replicas;

    @Mixin ClassChange classes = new ClassChange();

    @Option(names = "--yes", description = "Do not ask before replicas are deleted.")
    boolean yes;

    @Option(names = "--force", description = "Proceed even if free space seems insufficient.")
    boolean force;

    @Option(names = "--no-wait", description = "Do not wait for completion.")
    boolean noWait;

    @Override
    public Integer call() throws Exception {
        if (!classes.isGiven() && (replicas == null || classes.dryRun)) {
            throw new CliException(
                    ExitCode.USAGE,
                    (classes.dryRun ? "--dry-run needs " : "give --replicas, ")
                            + "--class, --overflow or --snapshot-class");
        }
        if (replicas != null && (replicas < 1 || replicas > MessageLimits.REPLICAS_MAX)) {
            throw new CliException(
                    ExitCode.USAGE, "--replicas takes 1 to " + MessageLimits.REPLICAS_MAX);
        }
        try (var server = admin.connect()) {
            VolumeInfo volume = VolumeCommand.find(server, name);
            int count = Objects.requireNonNullElse(replicas, volume.getReplicas());
            var request =
                    VolumeSetRequest.newBuilder()
                            .setName(name)
                            .setId(volume.getId())
                            .setReplicas(replicas == null ? 0 : count)
                            .setOldReplicas(volume.getReplicas())
                            .setForce(force);
            classes.addTo(request);
            if (classes.dryRun || (classes.movesData() && !force)) {
                ClassChange.preview(server, request.build());
            }
            if (classes.dryRun) {
                return ExitCode.OK;
            }
            if (count < volume.getReplicas() && !yes) {
                confirm(volume, count);
            }
            var _ = server.setVolume(request.build());
            if (count != volume.getReplicas()) {
                announce(Plural.of(count, "replica"));
            }
            if (classes.isGiven()) {
                String target = ClassChange.describe(VolumeCommand.find(server, name));
                if (classes.movesData()) {
                    announce(target);
                } else {
                    System.err.printf("the volume %s has %s%n", name, target);
                }
            }
            if (!noWait && replicas != null) {
                awaitReplicas(server, count);
            }
            if (!noWait && classes.movesData()) {
                ClassChange.follow(server, name);
            }
        }
        return ExitCode.OK;
    }

    private void announce(String target) {
        System.err.printf(
                "the volume %s changes to %s; this goes on without this command%n", name, target);
    }

    private void awaitReplicas(AdminConnection server, int count) throws InterruptedException {
        follow(server);
        int now = VolumeCommand.find(server, name).getReplicas();
        if (now != count) {
            throw new CliException(
                    ExitCode.FAILURE, "another command has set " + Plural.of(now, "replica"));
        }
        System.err.printf(
                "the volume %s has %s, and survives %s%n",
                name, Plural.of(count, "replica"), losses(count));
    }

    private static String losses(int replicas) {
        int nodes = (replicas - 1) / 2;
        return nodes == 0 ? "no lost node" : Plural.of(nodes, "lost node");
    }

    private void confirm(VolumeInfo volume, int count) throws IOException {
        System.err.printf(
                "the volume %s has %d replicas; with %d it survives %s. Type its name to delete replicas:%n",
                name, volume.getReplicas(), count, losses(count));
        VolumeRemove.requireTyped(name, "nothing is changed");
    }

    private void follow(AdminConnection server) throws InterruptedException {
        var line = new TerminalLine();
        String told = "";
        while (true) {
            StatusReply status = server.status();
            VolumeReplication volume =
                    status.getReplicationList().stream()
                            .filter(each -> each.getName().equals(name) && each.getResizing())
                            .findAny()
                            .orElse(VolumeReplication.getDefaultInstance());
            boolean isCut =
                    status.getReplicationList().stream()
                                    .filter(VolumeReplication::getResizing)
                                    .count()
                            == MessageLimits.REPLICATIONS_MAX;
            if (!volume.getResizing() && !isCut) {
                line.show("");
                return;
            }
            String obstacle = ReplicationReport.obstacle(status, volume);
            if (!obstacle.isEmpty() && !obstacle.equals(told)) {
                line.show("");
                System.err.println("waiting: " + obstacle);
                told = obstacle;
            }
            line.show(
                    volume.getChunks() - volume.getChunksLeft(),
                    Math.max(1, volume.getChunks()),
                    volume.getChunks() == 0
                            ? "counting"
                            : Plural.of(volume.getChunksLeft(), "chunk") + " left");
            Poll.pause(POLL);
        }
    }
}
