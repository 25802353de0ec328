package org.keelfs.cli.mount;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOutput;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs nfs}. */
@Command(
        name = "nfs",
        footer = "%nExample: keelfs nfs export /mnt/keelfs --to 192.0.2.0/24",
        description =
                "Exports mounts to hosts without Keelfs, over NFS 3 and 4. Needs Debian's packages"
                        + " nfs-ganesha and nfs-ganesha-vfs.",
        subcommands = {NfsCommand.Export.class, NfsCommand.ListAll.class, NfsCommand.Remove.class})
public final class NfsCommand {
    private static final Path SERVER = Path.of("/usr/bin/ganesha.nfsd");

    @Command(
            name = "export",
            description = {
                "Lets a network use a mount. Run again, it changes the network.",
                "Programs there see root of their host as nobody."
            })
    static final class Export implements Callable<Integer> {
        @Parameters(paramLabel = "DIR", description = "A mount of Keelfs.")
        Path directory = Path.of("");

        @Option(
                names = "--to",
                required = true,
                paramLabel = "CIDR",
                description = "Network that may use the mount, for example 10.1.0.0/16.")
        String network = "";

        @Option(names = "--read-only", description = "Nothing can be changed there.")
        boolean readOnly;

        @Override
        public Integer call() throws Exception {
            if (!isNetwork(network)) {
                throw new CliException(
                        ExitCode.USAGE, "'" + network + "' is not a network such as 10.1.0.0/16");
            }
            Path mount = directory.toAbsolutePath().normalize();
            if (mount.toString().matches("(?s).*[\"\\\\\n].*")) {
                throw new CliException(
                        ExitCode.USAGE, "no quotes, backslashes or line ends in the name, please");
            }
            if (!MountTable.isKeelfs(MountTable.typeAt(mount).orElse(""))) {
                throw new CliException(
                        ExitCode.NOT_FOUND, "nothing of Keelfs is mounted at " + directory);
            }
            if (!Files.isExecutable(SERVER)) {
                throw new CliException(
                        ExitCode.FAILURE,
                        "no NFS server here: apt-get install nfs-ganesha nfs-ganesha-vfs");
            }
            NfsExport.apply(NfsExport.with(NfsExport.all(), mount, network, readOnly));
            return ExitCode.OK;
        }
    }

    /** Whether this is an address of IPv4 or IPv6 with the length of its prefix. */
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
        @Option(names = "--json", description = "Print a JSON array.")
        boolean json;

        private record Export(String mount, String network, boolean readOnly) {}

        @Override
        public Integer call() throws IOException {
            if (json) {
                JsonOutput.print(
                        NfsExport.all().stream()
                                .map(
                                        each ->
                                                new Export(
                                                        each.mount().toString(),
                                                        each.network(),
                                                        each.readOnly()))
                                .toList());
                return ExitCode.OK;
            }
            NfsExport.all().forEach(export -> System.out.println(export.line()));
            return ExitCode.OK;
        }
    }

    @Command(name = "remove", description = "Ends an export.")
    static final class Remove implements Callable<Integer> {
        @Parameters(paramLabel = "DIR", description = "The mount.")
        Path directory = Path.of("");

        @Override
        public Integer call() throws Exception {
            List<NfsExport> exports = new ArrayList<>(NfsExport.all());
            if (!exports.removeIf(e -> e.mount().equals(directory.toAbsolutePath().normalize()))) {
                throw new CliException(ExitCode.NOT_FOUND, directory + " is not exported");
            }
            NfsExport.apply(exports);
            return ExitCode.OK;
        }
    }
}
