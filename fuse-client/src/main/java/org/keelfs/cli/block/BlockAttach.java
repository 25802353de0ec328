package org.keelfs.cli.block;

import java.io.IOException;
import java.util.ArrayList;
import java.util.concurrent.Callable;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.VolumeSession;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs block attach}. */
@Command(
        name = "attach",
        description = {
            "Attaches a device as a local disk and prints its name, such as /dev/nbd0.",
            "Needs root, nbd-client, and a kernel with the module nbd."
        })
final class BlockAttach implements Callable<Integer> {
    @Parameters(paramLabel = "NAME", description = "Name of the device.")
    String name = "";

    @Option(names = "--read-only", description = "Refuse all changes.")
    boolean isReadOnly;

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Override
    public Integer call() throws IOException, InterruptedException {
        var arguments = new ArrayList<String>();
        arguments.addAll(options.arguments());
        if (isReadOnly) {
            arguments.add("--read-only");
        }
        System.out.println(new KernelDisk(name).attach(arguments));
        return ExitCode.OK;
    }
}
