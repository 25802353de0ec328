package org.keelfs.cli.mount;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.client.permissions.NfsExportedFileSystem;
import org.keelfs.fuse.kernel.MountQuestions;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs nfs}. */
@Command(
        name = "nfs",
        footer = "%nExample: keelfs nfs export /mnt/keelfs --to 192.0.2.0/24",
        description =
                "Exports mounts to hosts without Keelfs, over NFS 3 and 4. Needs Debian's packages"
                        + " nfs-ganesha and nfs-ganesha-vfs.",
        subcommands = {
            NfsCommand.Export.class,
            NfsCommand.ListAll.class,
            NfsCommand.Remove.class,
            NfsCommand.Check.class
        })
public final class NfsCommand {

    @Command(
            name = "export",
            footer = "%nExample: keelfs nfs export /mnt/keelfs --to 192.0.2.0/24",
            description = {
                "Exports a directory to a network. Run it again to change the network.",
                "The root user of an NFS client is mapped to nobody."
            })
    static final class Export implements Callable<Integer> {
        @Parameters(paramLabel = "DIR", description = "A mount of Keelfs, or a directory on one.")
        Path directory = Path.of("");

        @Option(
                names = "--to",
                required = true,
                paramLabel = "CIDR",
                description = "Network that may use the directory, for example 10.1.0.0/16.")
        String network = "";

        @Option(names = "--read-only", description = "Export the directory read-only.")
        boolean readOnly;

        @Option(
                names = "--recovery-dir",
                paramLabel = "DIR",
                description =
                        "For failover: a directory on Keelfs, outside of all exports, that"
                                + " both gateways specify. It applies to all exports of this host,"
                                + " which then serves only NFS 4.")
        @Nullable Path recoveryDir;

        @Override
        public Integer call() throws Exception {
            if (!isNetwork(network)) {
                throw new CliException(
                        ExitCode.USAGE, "'" + network + "' is not a network such as 10.1.0.0/16");
            }
            Path real = directory.toRealPath();
            Path mount = MountTable.mountOf(real);
            if (!Files.isDirectory(real)) {
                throw new CliException(ExitCode.USAGE, "not a directory: " + directory);
            }
            if (real.toString()
                    .chars()
                    .anyMatch(c -> c == '"' || c == '\\' || Printable.isControl(c))) {
                throw new CliException(
                        ExitCode.USAGE,
                        "the path of an export must have no double quotes, backslashes or control characters");
            }
            if (!Files.isExecutable(NfsServer.PROGRAM)) {
                throw new CliException(
                        ExitCode.FAILURE,
                        "no NFS server here: apt-get install nfs-ganesha nfs-ganesha-vfs");
            }
            requireAclSupport(mount);
            NfsServer before = NfsServer.load();
            List<NfsExport> exports =
                    NfsExport.with(before.exports(), real, network, readOnly, mount);
            NfsExport.requireReadOnlyHolds(exports);
            new NfsServer(
                            exports,
                            recoveryDir == null ? before.recoveryDir() : checked(recoveryDir))
                    .apply();

            System.err.printf(
                    "clients use: mount -t nfs -o noacl THIS-HOST:%s DIR; their first writes may wait a minute (grace period)%n",
                    real);
            if (before.exports().stream()
                    .anyMatch(each -> each.mount().equals(mount) && !each.hasStableHandles())) {
                System.err.println(
                        "warning: the file handles of "
                                + mount
                                + " are stable from now on; its clients must mount again, once");
            }
            return ExitCode.OK;
        }

        static void requireAclSupport(Path mount) {
            try {
                var _ = MountQuestions.ask(mount, NfsExportedFileSystem.CAN_EXPORT);
            } catch (FsException e) {
                if (e.errno() != Errno.ENODATA && e.errno() != Errno.EOPNOTSUPP) {
                    throw e;
                }
                throw new CliException(
                        ExitCode.FAILURE,
                        mount
                                + " cannot enforce ACLs for NFS clients: mount it again with this release and the default adapter,"
                                + " as a host rather than a user, and in this PID namespace");
            }
        }

        /**
         * Resolves the recovery directory and restricts its characters, because the path becomes an
         * argument in a command line.
         */
        private static Path checked(Path named) throws IOException {
            Path real = Files.exists(named) ? named.toRealPath() : MountTable.pointAt(named);
            if (!real.toString().matches("[\\w./-]+")) {
                throw new CliException(
                        ExitCode.USAGE, "--recovery-dir takes letters, digits and . _ - /");
            }
            return real;
        }
    }

    /** Returns whether the text is an IPv4 or IPv6 address with a prefix length (CIDR notation). */
    static boolean isNetwork(String text) {
        if (!text.matches("[0-9]+(\\.[0-9]+){3}/[0-9]{1,2}|[0-9a-fA-F:]+/[0-9]{1,3}")) {
            return false;
        }
        int slash = text.indexOf('/');
        try {
            InetAddress address = InetAddress.ofLiteral(text.substring(0, slash));
            int bits = Integer.parseInt(text.substring(slash + 1));
            return bits <= address.getAddress().length * Byte.SIZE;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    @Command(name = "list", description = "Lists the exports of this host.")
    static final class ListAll implements Callable<Integer> {
        @Mixin final JsonOption json = new JsonOption();

        private record Export(
                String mount,
                String directory,
                String network,
                boolean readOnly,
                boolean stableHandles) {}

        @Override
        public Integer call() throws IOException {
            if (json.isSet()) {
                JsonOutput.print(
                        NfsServer.load().exports().stream()
                                .map(
                                        each ->
                                                new Export(
                                                        each.mount().toString(),
                                                        each.directory().toString(),
                                                        each.network(),
                                                        each.readOnly(),
                                                        each.hasStableHandles()))
                                .toList());
                return ExitCode.OK;
            }
            NfsServer.load().exports().forEach(export -> System.out.println(export.line()));
            return ExitCode.OK;
        }
    }

    /** Runs before each start of the NFS server, because a mount may have been replaced. */
    @Command(
            name = "check",
            hidden = true,
            description = "Fails if an exported mount cannot enforce ACLs for NFS clients.")
    static final class Check implements Callable<Integer> {
        @Override
        public Integer call() throws IOException {
            NfsServer.load().exports().forEach(export -> Export.requireAclSupport(export.mount()));
            return ExitCode.OK;
        }
    }

    @Command(name = "remove", description = "Removes an export.")
    static final class Remove implements Callable<Integer> {
        @Parameters(paramLabel = "DIR", description = "The exported directory.")
        Path directory = Path.of("");

        @Override
        public Integer call() throws Exception {
            NfsServer server = NfsServer.load();
            List<NfsExport> exports = new ArrayList<>(server.exports());
            if (!exports.removeIf(
                    e -> e.directory().equals(directory.toAbsolutePath().normalize()))) {
                throw new CliException(ExitCode.NOT_FOUND, directory + " is not exported");
            }
            new NfsServer(exports, exports.isEmpty() ? null : server.recoveryDir()).apply();
            return ExitCode.OK;
        }
    }
}
