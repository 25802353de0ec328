package org.keelfs.cli.block;

import java.io.IOException;
import java.util.concurrent.Callable;
import org.keelfs.cli.output.ExitCode;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs block detach}. */
@Command(
        name = "detach",
        description =
                "Flushes a device and detaches it from this host. Fails if the disk is mounted.")
final class BlockDetach implements Callable<Integer> {
    @Parameters(paramLabel = "NAME", description = "Name of the device.")
    String name = "";

    @Override
    public Integer call() throws IOException, InterruptedException {
        new KernelDisk(name).detach();
        return ExitCode.OK;
    }
}
