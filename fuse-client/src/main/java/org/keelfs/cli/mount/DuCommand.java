package org.keelfs.cli.mount;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.fuse.kernel.MountQuestions;
import org.keelfs.report.Units;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs du}. */
@Command(
        name = "du",
        description = {
            "Shows the size and the number of all files below directories, at once.",
            "A path on a local mount is asked there. Any other is a path in the volume."
        })
public final class DuCommand implements Callable<Integer> {
    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(
            arity = "1..*",
            paramLabel = "PATH",
            description = "Mounted directories, or paths in the volume.")
    List<String> paths = List.of();

    @Option(names = "--json", description = "Print a JSON array.")
    boolean json;

    private record Row(String path, long bytes, long files) {
        static Row of(String path, String usage) {
            String[] numbers = usage.split(" ", 2);
            return new Row(path, Long.parseLong(numbers[0]), Long.parseLong(numbers[1]));
        }
    }

    @Override
    public Integer call() throws Exception {
        List<Row> rows = new ArrayList<>();
        if (options.dir == null
                && options.config == null
                && options.volume == null
                && isMounted(Path.of(paths.getFirst()))) {
            paths.forEach(
                    path ->
                            rows.add(
                                    Row.of(
                                            path,
                                            MountQuestions.ask(
                                                    Path.of(path), MountQuotas.USAGE.toString()))));
        } else {
            try (var session = options.open()) {
                paths.forEach(path -> rows.add(Row.of(path, session.files().usage(path))));
            }
        }
        if (json) {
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
}
