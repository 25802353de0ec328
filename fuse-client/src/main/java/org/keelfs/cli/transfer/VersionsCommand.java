package org.keelfs.cli.transfer;

import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.transfer.FileComparison;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.report.Units;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs versions}. */
@Command(
        name = "versions",
        footer = "%nExample: keelfs versions /mnt/keelfs/report.odt",
        description =
                "Lists each snapshot in which a file differs from the snapshot before, even"
                        + " if the file has since been deleted.")
public final class VersionsCommand implements Callable<Integer> {
    private static final String REFUSED = "no permission";

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(paramLabel = "FILE", description = "A path on a mount, or in the volume.")
    String file = "";

    @Mixin final JsonOption json = new JsonOption();

    /**
     * A line of the output. Size and mtime are null if the file does not exist.
     *
     * @param snapshot the snapshot's name, or null for the live volume
     * @param change added, contents, attributes, removed, or {@value #REFUSED}
     */
    record ListedVersion(
            @Nullable String snapshot,
            String change,
            @Nullable Long size,
            @Nullable String modified) {}

    @Override
    public Integer call() throws IOException {
        VolumePath path = VolumePath.parse(file);
        List<ListedVersion> versions;
        try (var session = options.of(path).open("(versions)", Volume.SETTINGS)) {
            versions = list(session, EntryPath.of(path.names()));
        }
        if (versions.isEmpty()) {
            throw new CliException(
                    ExitCode.NOT_FOUND, path + " is in no snapshot, and does not exist now");
        }
        if (versions.stream().allMatch(each -> each.change().equals(REFUSED))) {
            throw new CliException(ExitCode.REFUSED, path + ": permission denied");
        }
        if (json.isSet()) {
            JsonOutput.print(versions);
            return ExitCode.OK;
        }
        var table = new Table().left("SNAPSHOT", "CHANGE").right("SIZE").left("MODIFIED");
        for (ListedVersion each : versions) {
            Long size = each.size();
            table.add(
                    Objects.requireNonNullElse(each.snapshot(), "(now)"),
                    each.change(),
                    size == null ? "-" : Units.bytes(size),
                    Objects.requireNonNullElse(each.modified(), "-"));
        }
        table.print();
        return ExitCode.OK;
    }

    private static List<ListedVersion> list(VolumeSession session, EntryPath path) {
        var tree = new Volume(session.fileSystem(), session.call(), InodeId.ROOT);
        var comparison = new FileComparison(tree, session.chunkMaps());
        var names = new ArrayList<@Nullable String>();
        session.snapshots().list(false).getSnapshotsList().stream()
                .filter(each -> !each.getDeleting())
                .forEach(each -> names.add(each.getName()));
        names.add(null);
        var versions = new ArrayList<ListedVersion>();
        Attributes last = null;
        for (String name : names) {
            try {
                Attributes root =
                        tree.find(
                                name == null
                                        ? EntryPath.TOP
                                        : EntryPath.of(List.of(Name.SNAPSHOTS, Name.of(name))));
                if (root == null) {
                    continue;
                }
                Attributes found = find(tree.below(root.inode()), path);
                String change = change(comparison, last, found);
                if (change != null) {
                    versions.add(
                            new ListedVersion(
                                    name,
                                    change,
                                    found == null ? null : found.size(),
                                    found == null
                                            ? null
                                            : Instant.EPOCH
                                                    .plusNanos(found.mtimeNs())
                                                    .truncatedTo(ChronoUnit.SECONDS)
                                                    .toString()));
                }
                last = found;
            } catch (FsException e) {
                if (e.errno() != Errno.EACCES) {
                    throw e;
                }
                if (versions.isEmpty() || !versions.getLast().change().equals(REFUSED)) {
                    versions.add(new ListedVersion(name, REFUSED, null, null));
                }
                last = null;
            }
        }
        return versions;
    }

    private static @Nullable Attributes find(Volume tree, EntryPath path) {
        try {
            return tree.find(path);
        } catch (FsException e) {
            if (e.errno() == Errno.ENOTDIR || e.errno() == Errno.ELOOP) {
                return null;
            }
            throw e;
        }
    }

    /** Returns how the file differs from its previous version, or null if it does not. */
    private static @Nullable String change(
            FileComparison files, @Nullable Attributes last, @Nullable Attributes found) {
        if (last == null) {
            return found == null ? null : "added";
        }
        if (found == null) {
            return "removed";
        }
        if (!files.hasSameContents(last, found, Long.MAX_VALUE)) {
            return "contents";
        }
        return files.hasSameAttributes(last, found) ? null : "attributes";
    }
}
