package org.keelfs.cli;

import java.util.ServiceLoader;
import java.util.concurrent.Callable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;
import org.keelfs.process.Daemon;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "config",
        footer = "%nExample: keelfs config describe mount",
        description = "Lists the settings of configuration files.",
        subcommands = ConfigCommand.Describe.class)
final class ConfigCommand {
    @Command(
            name = "describe",
            description = {
                "Prints all settings of a process with their defaults, as a configuration file.",
                "Times have a unit ms, s, m, h or d, and sizes B, K, M, G or T, as in 1.5G or 10Gi.",
                "The environment overrides the file: KEELFS_LEASE_TERM=30s sets lease-term."
            })
    static final class Describe implements Callable<Integer> {
        @Parameters(
                paramLabel = "PROCESS",
                description = "mount, metadata-server, storage-node or admin.")
        String process = "";

        @Override
        public Integer call() {
            System.out.print(ConfigFile.describe(settings()));
            return ExitCode.OK;
        }

        private Class<? extends Record> settings() {
            for (Daemon daemon : ServiceLoader.load(Daemon.class)) {
                if (daemon.name().equals(process)) {
                    return daemon.settings();
                }
            }
            return switch (process) {
                case "mount" -> MountConfig.class;
                case "admin" -> AdminConfig.class;
                default ->
                        throw new CliException(
                                ExitCode.USAGE,
                                "no process '"
                                        + process
                                        + "': mount, metadata-server, storage-node or admin");
            };
        }
    }
}
