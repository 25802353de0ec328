package org.keelfs.cli.cluster;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.ChildProcesses;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.ServerProcess;
import org.keelfs.cli.host.Services;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminOptions;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs cluster}. */
@Command(
        name = "cluster",
        footer = "%nExample: keelfs cluster invite --client --valid-for 1h",
        description = "Sets up and manages a cluster, with one command per host.",
        subcommands = {
            ClusterCreate.class,
            ClusterInvite.class,
            ClusterJoin.class,
            ClusterCertificates.class,
            ClusterCommand.Revoke.class,
            ClusterCommand.Run.class
        })
public final class ClusterCommand {
    /** Options of commands that set up servers on this host. */
    static final class Options {
        @Option(
                names = "--dir",
                paramLabel = "DIR",
                description =
                        "Keeps everything in this directory; default: /etc/keelfs, /var/lib/keelfs"
                                + " and /var/log/keelfs, or ./run in a checkout.")
        @Nullable Path dir;

        @Option(
                names = "--foreground",
                description = "Runs the servers in this process, without systemd, until Ctrl-C.")
        boolean foreground;

        @Option(
                names = "--node",
                paramLabel = "DIR[:CLASS]",
                converter = NodeDisk.Converter.class,
                description =
                        "Runs a storage node on this disk, in DIR/keelfs; may be repeated. CLASS is nvme, ssd, hdd or none; default: ssd or hdd, as the kernel reports.")
        List<NodeDisk> nodes = new ArrayList<>();

        @Option(
                names = "--rack",
                paramLabel = "RACK",
                defaultValue = "",
                description =
                        "Rack of this host: the failure domain of its nodes, and the rack"
                                + " that its mounts prefer to read from.")
        String rack = "";

        /** A node with a longer name could not register (metadata.proto). */
        private static final int RACK_BYTES_MAX = 255;

        List<Path> disks() {
            return nodes.stream().map(NodeDisk::directory).toList();
        }

        /** The argument that a suggested command needs in order to use the same directory. */
        String dirArgument() {
            return dir == null ? "" : " --dir " + dir;
        }

        ConfigFiles files() {
            return new ConfigFiles(InstallPaths.of(dir));
        }

        Services services() {
            if (rack.getBytes(StandardCharsets.UTF_8).length > RACK_BYTES_MAX) {
                throw new CliException(
                        ExitCode.USAGE,
                        "the name of a rack has at most " + RACK_BYTES_MAX + " bytes");
            }
            InstallPaths paths = InstallPaths.of(dir);
            for (Path disk : disks()) {
                // The nodes' system user becomes the owner of the store and of everything in it.
                Path store = ConfigFiles.storeOn(disk);
                if (!foreground
                        && (store.startsWith(paths.data()) || store.startsWith(paths.conf()))) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "storage nodes have no access to "
                                    + store
                                    + ": take another directory");
                }
            }
            return Services.choose(foreground, paths);
        }
    }

    /** Rejects disks that do not exist, or whose names cannot be used in a systemd unit. */
    static void requireDirectories(List<Path> disks) {
        for (Path disk : disks) {
            if (!disk.toString().matches("[^\\s\"\\\\%]+")) {
                throw new CliException(
                        ExitCode.USAGE,
                        "no spaces, quotes, backslashes or % in the name of a disk, please: "
                                + disk);
            }
            if (!Files.isDirectory(disk)) {
                throw new CliException(ExitCode.NOT_FOUND, "no such directory: " + disk);
            }
        }
    }

    @Command(
            name = "revoke",
            description = {
                "Revokes a name's certificates and closes their connections, cluster-wide"
                        + " within 10 s.",
                "Certificates issued for the name later are valid."
            })
    static final class Revoke implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Parameters(
                paramLabel = "NAME",
                description = "Name in the certificate, as `keelfs cluster certificates` shows it.")
        String name = "";

        @Option(
                names = "--force",
                description =
                        "Also accept a name that the server does not know, or that of the"
                                + " metadata server.")
        boolean force;

        @Override
        public Integer call() throws Exception {
            try (var server = admin.connect()) {
                server.revoke(name, force);
            }
            System.err.println("refused from now on: all certificates that '" + name + "' has");
            return ExitCode.OK;
        }
    }

    @Command(
            name = "run",
            description =
                    "Runs the servers that are set up on this host until Ctrl-C, for hosts"
                            + " without systemd.")
    static final class Run implements Callable<Integer> {
        @Option(
                names = "--dir",
                paramLabel = "DIR",
                description = "The directory that was passed to `cluster create` or `join`.")
        @Nullable Path dir;

        @Override
        public Integer call() throws Exception {
            InstallPaths paths = InstallPaths.of(dir);
            List<ServerProcess> servers = new ConfigFiles(paths).servers();
            if (servers.isEmpty()) {
                throw new CliException(
                        ExitCode.NOT_FOUND, "no servers are set up in " + paths.conf());
            }
            try (Services services = new ChildProcesses(paths.log())) {
                services.start(servers);
                services.run();
            }
            return ExitCode.OK;
        }
    }
}
