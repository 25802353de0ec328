package org.keelfs.cli.volume;

import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.model.DiskClass;
import org.keelfs.report.ClassReport;
import org.keelfs.report.ReplicationReport;
import org.keelfs.report.Units;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import org.keelfs.wire.proto.VolumesProto.ClassProgress;
import org.keelfs.wire.proto.VolumesProto.VolumeReplication;
import org.keelfs.wire.proto.VolumesProto.VolumeSetRequest;
import picocli.CommandLine.Option;

/**
 * The options of {@code keelfs volume set} that choose disk classes, and the wait for their effect.
 */
final class ClassChange {
    private static final Duration POLL = Duration.ofMillis(500);

    @Option(
            names = "--class",
            paramLabel = "CLASS",
            converter = UnitOptions.ClassConverter.class,
            description = "Disk class for its chunks: nvme, ssd, hdd, or none for all nodes.")
    @Nullable DiskClass main;

    @Option(
            names = "--overflow",
            paramLabel = "CLASS",
            converter = UnitOptions.ClassConverter.class,
            description =
                    "Class for its chunks while its own is nearly full. With none, writes then fail with ENOSPC.")
    @Nullable DiskClass overflow;

    @Option(
            names = "--snapshot-class",
            paramLabel = "CLASS",
            converter = UnitOptions.ClassConverter.class,
            description =
                    "Class for chunks that only snapshots use. With none, they stay on its class.")
    @Nullable DiskClass snapshots;

    @Option(
            names = "--dry-run",
            description = "Only say how much data a change of class would copy.")
    boolean dryRun;

    boolean isGiven() {
        return main != null || overflow != null || snapshots != null;
    }

    /** Whether existing chunks may have to move. */
    boolean movesData() {
        return main != null || snapshots != null;
    }

    void addTo(VolumeSetRequest.Builder request) {
        if (main != null) {
            request.setDiskClass(main.toString());
        }
        if (overflow != null) {
            request.setOverflowClass(overflow.toString());
        }
        if (snapshots != null) {
            request.setSnapshotClass(snapshots.toString());
        }
    }

    /** Says how much will be copied. Throws if it does not fit, unless the request is forced. */
    static void preview(AdminConnection server, VolumeSetRequest request)
            throws InterruptedException {
        ClassProgress moving =
                server.setVolume(request.toBuilder().setDryRun(true).build()).getMisplaced();
        System.err.println(
                moving.getChunks() == 0
                        ? "no chunk has to move"
                        : "%s to move: about %s to copy, with all replicas and snapshots"
                                .formatted(
                                        Plural.of(moving.getChunks(), "chunk has", "chunks have"),
                                        Units.bytes(moving.getBytes())));
    }

    /**
     * Waits until all chunks of a volume are on their classes. Throws if another command changes
     * the classes.
     */
    static void follow(AdminConnection server, String name) throws InterruptedException {
        VolumeInfo volume = VolumeCommand.find(server, name);
        var details = VolumeRequest.newBuilder().setDetails(volume.getId()).build();
        var line = new TerminalLine();
        long total = 1;
        String told = "";
        while (true) {
            ClassProgress left = server.volume(details).getDetails().getMisplaced();
            if (left.getCounted() && left.getChunks() == 0) {
                break;
            }
            String obstacle =
                    ReplicationReport.obstacle(
                            server.status(), VolumeReplication.getDefaultInstance());
            boolean isStuck = obstacle.isEmpty() && left.getStuckChunks() > 0;
            obstacle = isStuck ? ClassReport.obstacle(left, "the class") : obstacle;
            if (!obstacle.isEmpty() && !obstacle.equals(told)) {
                line.show("");
                System.err.println("waiting: " + obstacle);
                told = obstacle;
            }
            total = Math.max(total, left.getBytes());
            line.show(
                    left.getCounted() ? total - left.getBytes() : 0,
                    total,
                    left.getCounted()
                            ? Plural.of(left.getChunks(), "chunk") + " left"
                            : "counting");
            Poll.pause(POLL);
        }
        line.show("");
        String now = describe(VolumeCommand.find(server, name));
        if (!now.equals(describe(volume))) {
            throw new CliException(ExitCode.FAILURE, "another command has set " + now);
        }
        System.err.printf("the volume %s has %s%n", name, now);
    }

    static String describe(VolumeInfo volume) {
        return "class "
                + ClassReport.name(volume.getDiskClass())
                + (volume.getOverflowClass().isEmpty()
                        ? ""
                        : ", overflow " + ClassReport.name(volume.getOverflowClass()))
                + (volume.getSnapshotClass().isEmpty()
                        ? ""
                        : ", snapshot class " + ClassReport.name(volume.getSnapshotClass()));
    }
}
