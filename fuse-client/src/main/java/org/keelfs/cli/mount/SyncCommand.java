package org.keelfs.cli.mount;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.keelfs.base.FsException;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.fuse.kernel.MountQuestions;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs sync}. */
@Command(
        name = "sync",
        footer = "%nExample: keelfs sync /mnt/keelfs",
        description = {
            "Flushes all changes of a mount.",
            "Unlike sync(1), it reaches every kind of mount, and so also stores the files that are open.",
            "Exits with code 3 if changes are refused, or were lost since the last sync."
        })
public final class SyncCommand implements Callable<Integer> {
    @Parameters(paramLabel = "DIR", description = "Any directory of the mount.")
    Path directory = Path.of("");

    @Override
    public Integer call() throws IOException {
        Path mountPoint = MountTable.mountOf(directory);
        try {
            var _ = MountQuestions.ask(mountPoint, MountInspector.SYNC);
        } catch (FsException e) {
            throw switch (e.errno()) {
                case ENODATA, EOPNOTSUPP -> e;
                default ->
                        new CliException(
                                ExitCode.UNSAVED,
                                "not all changes of %s are saved (%s); keelfs status names conflicts, crashes, and unreachable or full servers. A loss is reported only once. The mount's log names the files, and lost+found has the data that a conflict has cost"
                                        .formatted(mountPoint, e.errno()));
            };
        }
        return ExitCode.OK;
    }
}
