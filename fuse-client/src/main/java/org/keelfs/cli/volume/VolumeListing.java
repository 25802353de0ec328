package org.keelfs.cli.volume;

import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.model.DiskClass;
import org.keelfs.report.ClassReport;
import org.keelfs.report.Units;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeRemoval;
import org.keelfs.wire.proto.MetadataProto.VolumeReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/**
 * The commands {@code keelfs volume list} and {@code info}. Users see the volumes in which they
 * have a role.
 */
public final class VolumeListing {
    private VolumeListing() {}

    /**
     * @param owner the owner of a private volume, or null for an ordinary one
     * @param state "active" or "removing"
     * @param usedBytes the total size of all files, without replicas and snapshots; null during a
     *     removal
     * @param used {@code usedBytes} in human-readable form, such as "1.5 GiB"
     */
    private record ListedVolume(
            String name,
            int id,
            int replicas,
            String diskClass,
            String overflowClass,
            String snapshotClass,
            int chunkBytes,
            long root,
            boolean isPrivate,
            @Nullable String owner,
            String state,
            @Nullable Long usedBytes,
            @Nullable String used) {
        static ListedVolume of(VolumeInfo volume, String state) {
            boolean isPrivate = !volume.getOwner().isEmpty();
            return new ListedVolume(
                    volume.getName(),
                    volume.getId(),
                    volume.getReplicas(),
                    ClassReport.name(volume.getDiskClass()),
                    ClassReport.name(volume.getOverflowClass()),
                    ClassReport.name(volume.getSnapshotClass()),
                    volume.getChunkBytes(),
                    volume.getRoot(),
                    isPrivate,
                    isPrivate ? volume.getOwner() : null,
                    state,
                    volume.hasUsedBytes() ? volume.getUsedBytes() : null,
                    volume.hasUsedBytes() ? Units.bytes(volume.getUsedBytes()) : null);
        }
    }

    static VolumeReply all(AdminConnection server) throws InterruptedException {
        return server.volume(VolumeRequest.newBuilder().setList(true).build());
    }

    /** One line about a removal. */
    public static String describe(VolumeRemoval removal) {
        if (removal.getHeld()) {
            return Printable.of(
                    removal.getVolume().getName() + " (removed; backups still hold its space)");
        }
        return Printable.of(
                "%s (being removed, %s deleted)"
                        .formatted(
                                removal.getVolume().getName(),
                                Plural.of(removal.getRemovedFiles(), "file")));
    }

    @Command(
            name = "list",
            footer = "%nExample: keelfs volume list --json",
            description =
                    "Lists the volumes and their space usage, including volumes being removed.")
    static final class ListVolumes implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws Exception {
            VolumeReply all;
            try (var server = admin.connectAsAdminOrUser()) {
                all = all(server);
            }
            if (json.isSet()) {
                JsonOutput.print(
                        Stream.concat(
                                        all.getVolumesList().stream()
                                                .map(each -> ListedVolume.of(each, "active")),
                                        all.getRemovalsList().stream()
                                                .map(
                                                        each ->
                                                                ListedVolume.of(
                                                                        each.getVolume(),
                                                                        "removing")))
                                .toList());
                return ExitCode.OK;
            }
            var table = new Table().right("USED").left("VOLUME");
            for (VolumeInfo volume : all.getVolumesList()) {
                ListedVolume listed = ListedVolume.of(volume, "active");
                String owner = listed.isPrivate() ? " (private, owner " + listed.owner() + ")" : "";
                table.add(Objects.requireNonNullElse(listed.used(), "-"), listed.name() + owner);
            }
            all.getRemovalsList().forEach(removal -> table.add("-", describe(removal)));
            table.print();
            return ExitCode.OK;
        }
    }

    @Command(
            name = "info",
            footer = "%nExample: keelfs volume info main",
            description = "Shows one volume.")
    static final class ShowVolume implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Parameters(paramLabel = "VOLUME", description = "Name of the volume.")
        String name = "";

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws Exception {
            ListedVolume volume;
            try (var server = admin.connectAsAdminOrUser()) {
                volume = ListedVolume.of(VolumeCommand.find(server, name), "active");
            }
            if (json.isSet()) {
                JsonOutput.print(volume);
                return ExitCode.OK;
            }
            System.out.printf(
                    "name: %s%nid: %d%nreplicas: %d%nchunk-bytes: %d%nroot: %d%nprivate: %s%n",
                    Printable.of(volume.name()),
                    volume.id(),
                    volume.replicas(),
                    volume.chunkBytes(),
                    volume.root(),
                    volume.isPrivate() ? "yes" : "no");
            System.out.println("used: " + Objects.requireNonNullElse(volume.used(), "-"));
            printClass("class", volume.diskClass());
            printClass("overflow", volume.overflowClass());
            printClass("snapshot-class", volume.snapshotClass());
            if (volume.owner() != null) {
                System.out.println("owner: " + Printable.of(volume.owner()));
            }
            return ExitCode.OK;
        }

        private static void printClass(String label, String name) {
            if (!name.equals(DiskClass.NONE.toString())) {
                System.out.println(label + ": " + name);
            }
        }
    }
}
