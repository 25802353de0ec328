package org.keelfs.cli.cluster;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.keelfs.base.Endpoints;
import org.keelfs.cli.admin.NodeCommand;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.Launcher;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.security.pki.CertificateAuthority;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The command {@code keelfs node}. Without a subcommand it runs a storage node. */
@Command(
        name = "node",
        footer = "%nExample: keelfs node drain node4",
        description = {
            "Runs a storage node, or lists, drains, replaces and removes storage nodes.",
            "With --id and --listen, a node for `keelfs coord` on this host runs until Ctrl-C. For other hosts, see `keelfs cluster join`."
        })
public final class NodeRunCommand extends NodeCommand implements Callable<Integer> {
    private static final Pattern ADDRESS = Pattern.compile("(?:\\[(.+)]|([^:]+)):([0-9]{1,5})");
    private static final int PORT_MAX = 65_535;

    /** The other certificates of the directory. */
    private static final Set<String> RESERVED = Set.of(SharedDirectory.SERVER, "client", "admin");

    @Mixin SharedDirectory directory = new SharedDirectory();

    @Option(
            names = "--id",
            paramLabel = "NAME",
            description = "Name of the node to run, such as n1.")
    String id = "";

    @Option(
            names = "--listen",
            paramLabel = "HOST:PORT",
            description = "Its address, such as 127.0.0.1:7001.")
    String listen = "";

    @Override
    public Integer call() throws Exception {
        if (id.isEmpty() || listen.isEmpty()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "give --id NAME and --listen HOST:PORT, or a subcommand (see keelfs node --help)");
        }
        if (!CertificateAuthority.isUsable(id) || RESERVED.contains(id)) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--id takes up to 64 letters, digits, '.', '-' and '_', and not ca, admin, client or metadata1");
        }
        InetSocketAddress address = address();
        requireFree(address);
        Path config =
                SharedDirectory.prepare(directory.open(), cluster -> configure(cluster, address));
        return Launcher.runServer("storage-node", config);
    }

    private InetSocketAddress address() {
        Matcher parts = ADDRESS.matcher(listen);
        int port = parts.matches() ? Integer.parseInt(parts.group(3)) : 0;
        if (port < 1 || port > PORT_MAX) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--listen takes HOST:PORT, such as 127.0.0.1:7001, not '" + listen + "'");
        }
        var address =
                new InetSocketAddress(
                        Objects.requireNonNullElse(parts.group(1), parts.group(2)), port);
        if (address.isUnresolved() || address.getAddress().isAnyLocalAddress()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--listen takes one address of this host, such as 127.0.0.1:7001, not '"
                            + listen
                            + "'");
        }
        return address;
    }

    /**
     * Checks the address before any file is written, because the files would tie the node to an
     * address on which it cannot listen.
     */
    private void requireFree(InetSocketAddress address) {
        try (var socket = new ServerSocket()) {
            socket.bind(address);
        } catch (IOException e) {
            String reason = String.valueOf(e.getMessage()).toLowerCase(Locale.ROOT);
            throw new CliException(
                    reason.contains("in use") ? ExitCode.IN_USE : ExitCode.USAGE,
                    "cannot listen on " + listen + ": " + reason);
        }
    }

    private Path configure(LocalCluster cluster, InetSocketAddress address) throws IOException {
        String wanted = Endpoints.of(address.getHostString(), address.getPort());
        for (String file : cluster.files().names("node")) {
            Path config = cluster.paths().config(file);
            if (ConfigFiles.setting(config, "name").equals(id)) {
                String earlier =
                        Endpoints.of(
                                ConfigFiles.setting(config, "host"),
                                ConfigFiles.setting(config, "port"));
                if (!earlier.equals(wanted)) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "%s has the address %s: give that, or change %s"
                                    .formatted(id, earlier, config));
                }
                return config;
            }
        }
        cluster.makeCertificates(List.of(), List.of(id));
        int number = cluster.files().nextNode();
        // As with `up`, each node is treated as a separate host, because the fragments of an
        // erasure-coded chunk (pack) need different hosts.
        cluster.configureNode(
                "node" + number,
                id,
                address,
                "rack: rack%1$d%nhostname: host%1$d".formatted(number),
                cluster.metadataAddress(SharedDirectory.SERVER));
        return cluster.paths().config("node" + number);
    }
}
