package org.keelfs.cli.transfer;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.transfer.ImportOption;
import org.keelfs.client.transfer.TreeImport;
import org.keelfs.client.volume.Volume;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.Name;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs import}. */
@Command(
        name = "import",
        footer = "%nExample: keelfs import /srv/projects --to projects",
        description =
                "Copies a tar stream or a local directory into a volume, without a mount. Run it again after an interruption.")
public final class ImportCommand implements Callable<Integer> {
    /**
     * The number of files copied concurrently. A worker waits for the source disk or, when it
     * replaces a file, for the storage nodes.
     */
    private static final int WORKERS = 16;

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(
            arity = "0..1",
            paramLabel = "SOURCE",
            description =
                    "A directory, or a tar file that may be compressed (gzip, bzip2, xz, zstd); default: -, standard input.")
    String source = "-";

    @Option(
            names = "--to",
            paramLabel = "PATH",
            description = "Directory in the volume, created if necessary; default: the root.")
    String to = "/";

    @Option(
            names = "--force",
            description =
                    "Apply a stream of `export --since` even if the directory is not marked"
                            + " as a copy of the older snapshot, or has changed since. Allow --delete in a"
                            + " directory that is not marked as a copy.")
    boolean force;

    @Option(
            names = "--delete",
            description =
                    "When importing a full snapshot, delete all entries that are not in it,"
                            + " so that the directory matches the snapshot.")
    boolean deletes;

    @Option(
            names = "--rollback",
            description =
                    "Discard the changes that were made to the copy since its last import, and keep"
                            + " a snapshot from which the next import can do the same.")
    boolean rollsBack;

    @Override
    public Integer call() throws IOException {
        boolean isInput = source.equals("-");
        if (isInput && TerminalLine.isTerminal(0)) {
            throw new CliException(
                    ExitCode.USAGE, "name a directory or a tar file, or pipe a tar stream in");
        }
        if (force && rollsBack) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--force keeps the changes of the copy, and --rollback discards them: choose one");
        }
        requireTargetInVolume();
        Path path = Path.of(source);
        boolean isDirectory = !isInput && Files.isDirectory(path);
        if ((deletes || rollsBack) && isDirectory) {
            throw new CliException(
                    ExitCode.USAGE,
                    (deletes ? "--delete" : "--rollback") + " needs the stream of `keelfs export`");
        }
        try (InputStream in = isInput || isDirectory ? System.in : Files.newInputStream(path);
                var session = options.open("(import)", Volume.SETTINGS)) {
            var run =
                    new TreeImport(
                            session.stack(),
                            session.fileSystem(),
                            session.call(),
                            to,
                            session::sync,
                            TerminalReports.of("import"),
                            ImportCommand::workers);
            if (isDirectory) {
                run.fromDirectory(path);
            } else {
                run.fromStream(in, importOptions());
            }
        }
        return ExitCode.OK;
    }

    private Set<ImportOption> importOptions() {
        var chosen = EnumSet.noneOf(ImportOption.class);
        if (force) {
            chosen.add(ImportOption.FORCE);
        }
        if (deletes) {
            chosen.add(ImportOption.DELETE);
        }
        if (rollsBack) {
            chosen.add(ImportOption.ROLLBACK);
        }
        return chosen;
    }

    private static ExecutorService workers() {
        return Executors.newFixedThreadPool(
                WORKERS, Thread.ofPlatform().daemon().name("keelfs-import-", 1).factory());
    }

    /**
     * Rejects a target in a snapshot or on a mount. The path of a mount would be created as a chain
     * of new directories in the volume.
     */
    private void requireTargetInVolume() throws IOException {
        List<Name> names = VolumeFiles.components(to);
        if (names.indexOf(Name.SNAPSHOTS) == 0) {
            throw new CliException(
                    ExitCode.USAGE, "--to names a snapshot, and snapshots are read-only");
        }
        if (to.startsWith("/") && !names.isEmpty()) {
            VolumePath local = VolumePath.parse(to);
            if (local.mount() instanceof MountTable.VolumeMount mount) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--to takes a path in the volume, not on a mount: give --volume %s --to %s"
                                .formatted(mount.volume(), VolumePath.text(local.names())));
            }
        }
    }
}
