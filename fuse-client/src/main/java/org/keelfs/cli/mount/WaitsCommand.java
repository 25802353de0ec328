package org.keelfs.cli.mount;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.MountInspector.Wait;
import org.keelfs.client.job.StoppedJob;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs waits}. */
@Command(
        name = "waits",
        footer = "%nExample: keelfs waits /mnt/keelfs",
        description = {
            "Shows what the processes on a mount are waiting for, and lists stopped jobs.",
            "Users other than root see only their own processes."
        })
public final class WaitsCommand implements Callable<Integer> {
    @Parameters(paramLabel = "DIR", description = "Any directory of the mount.")
    Path directory = Path.of("");

    @Mixin final JsonOption json = new JsonOption();

    @Override
    public Integer call() throws IOException {
        Path mountPoint = MountTable.mountOf(directory);
        List<Wait> waits = MountQueries.ask(mountPoint, MountInspector.WAITS, Wait[].class);
        List<StoppedJob> stopped = JobCommand.stoppedOn(mountPoint);
        if (json.isSet()) {
            JsonOutput.print(
                    Stream.concat(waits.stream(), stopped.stream().map(WaitsCommand::asWait))
                            .toList());
            return ExitCode.OK;
        }
        if (waits.isEmpty()) {
            System.out.println("nothing waits on " + mountPoint);
        }
        for (Wait wait : waits) {
            System.out.printf(
                    "process %d (%s): %s of %s, for %.1f s%n    waits for %s%n",
                    wait.pid(),
                    Printable.of(wait.program()),
                    wait.operation(),
                    Printable.of(
                            wait.path().startsWith("/") ? mountPoint + wait.path() : wait.path()),
                    wait.seconds(),
                    Printable.of(wait.waitsFor()));
        }
        stopped.forEach(job -> JobCommand.print(job, mountPoint));
        return ExitCode.OK;
    }

    private static Wait asWait(StoppedJob job) {
        return new Wait(
                job.job(),
                job.program(),
                "stopped job",
                "/",
                0,
                "keelfs job release, because " + job.reason());
    }
}
