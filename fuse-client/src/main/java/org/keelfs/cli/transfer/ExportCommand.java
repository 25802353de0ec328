package org.keelfs.cli.transfer;

import java.io.FileOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.transfer.SnapshotExport;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.Volume;
import org.keelfs.client.volume.VolumeFiles;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs export}. */
@Command(
        name = "export",
        footer = "%nExample: keelfs export monday >monday.tar",
        description = "Writes a snapshot to standard output as a tar stream, without a mount.")
public final class ExportCommand implements Callable<Integer> {
    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(paramLabel = "NAME", description = "Name of the snapshot.")
    String name = "";

    @Option(
            names = "--since",
            paramLabel = "OLDER",
            description =
                    "Write only the changes since this snapshot; needs the role root, or the owner of a private volume.")
    @Nullable String since;

    @Option(
            names = "--whole-files",
            description =
                    "With --since, write each changed file in full instead of its changed sectors,"
                            + " as GNU tar and releases before 0.4.0 need it.")
    boolean sendsWholeFiles;

    @Option(
            names = "--exclude",
            paramLabel = "PATH",
            description =
                    "Leave out this path of the volume, and everything below it; may be repeated."
                            + " With --since, give the same paths as for the older snapshot.")
    List<String> excluded = new ArrayList<>();

    @Override
    public Integer call() throws IOException {
        if (TerminalLine.isTerminal(1)) {
            throw new CliException(
                    ExitCode.USAGE,
                    "standard output is a terminal; send the tar stream to a file or a pipe");
        }
        List<EntryPath> paths =
                excluded.stream().map(path -> EntryPath.of(VolumeFiles.components(path))).toList();
        try (var session = options.open("(export)", Volume.SETTINGS);
                var out = new FileOutputStream(java.io.FileDescriptor.out)) {
            var export =
                    new SnapshotExport(
                                    session.fileSystem(),
                                    session.call(),
                                    name,
                                    TerminalReports.of("export"),
                                    Executors::newVirtualThreadPerTaskExecutor)
                            .excluding(paths);
            if (since == null) {
                export.writeTo(out);
            } else {
                export.writeChangesTo(
                        out,
                        since,
                        session.snapshots(),
                        sendsWholeFiles ? null : session.chunkMaps());
            }
        }
        return ExitCode.OK;
    }
}
