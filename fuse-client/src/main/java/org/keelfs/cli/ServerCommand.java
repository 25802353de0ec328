package org.keelfs.cli;

import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.keelfs.cli.host.Launcher;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Finds a server by the name of its command, and runs it. */
abstract class ServerCommand implements Callable<Integer> {
    @Option(
            names = "--config",
            required = true,
            paramLabel = "FILE",
            description =
                    "Its configuration; `keelfs config describe ${COMMAND-NAME}` documents it.")
    Path config = Path.of("");

    @Command(
            name = "storage-node",
            footer = "%nExample: keelfs storage-node --config /etc/keelfs/node1.yaml",
            description = "Runs a storage node until it is stopped by a signal.")
    static final class RunStorageNode extends ServerCommand {}

    @Command(
            name = "metadata-server",
            footer = "%nExample: keelfs metadata-server --config /etc/keelfs/metadata1.yaml",
            description = "Runs a metadata server until it is stopped by a signal.")
    static final class RunMetadataServer extends ServerCommand {}

    @Override
    public Integer call() throws Exception {
        return Launcher.runServer(getClass().getAnnotation(Command.class).name(), config);
    }
}
