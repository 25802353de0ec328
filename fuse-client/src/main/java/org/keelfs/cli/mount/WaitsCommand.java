package org.keelfs.cli.mount;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.MountInspector.Wait;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs waits}. */
@Command(
        name = "waits",
        footer = "%nExample: keelfs waits /mnt/keelfs",
        description = {
            "Says what the programs on a mount wait for.",
            "Users other than root see their own programs."
        })
public final class WaitsCommand implements Callable<Integer> {
    @Parameters(paramLabel = "DIR", description = "Any directory of the mount.")
    Path directory = Path.of("");

    @Option(names = "--json", description = "Print one JSON list.")
    boolean json;

    @Override
    public Integer call() throws IOException {
        Path mountPoint = MountTable.mountOf(directory);
        List<Wait> waits = MountAnswers.ask(mountPoint, MountInspector.WAITS, Wait[].class);
        if (json) {
            JsonOutput.print(waits);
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
        return ExitCode.OK;
    }
}
