package org.keelfs.cli.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.fuse.kernel.MountQuestions;
import org.keelfs.model.InodeId;
import org.keelfs.report.Units;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs du}. */
@Command(
        name = "du",
        footer = "%nExample: keelfs du /mnt/keelfs/projects",
        description = {
            "Instantly shows the total size and file count of directory trees.",
            "If the first PATH is on a local mount, all are local paths. Otherwise, or with --dir, --config or --volume, all are paths in the volume."
        })
public final class DuCommand implements Callable<Integer> {
    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(
            arity = "1..*",
            paramLabel = "PATH",
            description = "Mounted directories, or paths in the volume.")
    List<String> paths = List.of();

    @Mixin final JsonOption json = new JsonOption();

    private record Row(String path, long bytes, long files) {
        static Row of(String path, String usage) {
            String[] numbers = usage.split(" ", 2);
            return new Row(path, Long.parseLong(numbers[0]), Long.parseLong(numbers[1]));
        }
    }

    @Override
    public Integer call() throws Exception {
        List<Row> rows = new ArrayList<>();
        if (!options.isGiven() && isMounted(Path.of(paths.getFirst()))) {
            for (String path : paths) {
                rows.add(Row.of(path, askMount(Path.of(path))));
            }
        } else {
            try (var session = options.open()) {
                for (String path : paths) {
                    rows.add(Row.of(path, askVolume(session, path)));
                }
            }
        }
        if (json.isSet()) {
            JsonOutput.print(rows);
        } else {
            var table = new Table().right("SIZE", "FILES").left("PATH");
            rows.forEach(row -> table.add(Units.bytes(row.bytes), row.files, row.path));
            table.print();
        }
        return ExitCode.OK;
    }

    private static boolean isMounted(Path path) throws IOException {
        try {
            var _ = MountTable.mountOf(Files.exists(path) ? path.toRealPath() : path);
            return true;
        } catch (CliException _) {
            return false;
        }
    }

    private static String askMount(Path path) throws IOException {
        var _ = MountTable.mountOf(path.toRealPath());
        requireLive(new InodeId((Long) Files.getAttribute(path, "unix:ino")));
        return MountQuestions.ask(path, MountQuotas.USAGE.toString());
    }

    private String askVolume(VolumeSession session, String path) throws Exception {
        try {
            requireLive(session.files().attributes(path).inode());
            return session.files().usage(path);
        } catch (FsException e) {
            if (e.errno() == Errno.ENOENT
                    && options.isGiven()
                    && path.startsWith("/")
                    && isMounted(Path.of(path))) {
                throw new CliException(
                        ExitCode.NOT_FOUND,
                        "the volume has no "
                                + path
                                + "; for a path on a mount, omit --dir, --config and --volume");
            }
            throw VolumeFiles.naming(path, e);
        }
    }

    private static void requireLive(InodeId inode) {
        if (inode.isInSnapshot()) {
            throw new CliException(
                    ExitCode.FAILURE,
                    "snapshots keep no sums: use du(1), or `keelfs snapshot list`");
        }
    }
}
