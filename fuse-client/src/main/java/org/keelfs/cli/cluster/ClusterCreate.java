package org.keelfs.cli.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.cli.admin.MetadataBackupKey;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.Services;
import org.keelfs.cli.host.ThisHost;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.ClientSettings;
import org.keelfs.cli.volume.VolumeCommand;
import org.keelfs.config.ConfigFile;
import org.keelfs.rpc.MemberList;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.pki.PemFile;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
        name = "create",
        footer = "%nExample: keelfs cluster create --name prod --node /disk1 --invite 2",
        description = {
            "Makes a cluster, with its metadata server and the volume \"main\" on this host.",
            "Prints tokens for other hosts. The first two storage hosts that join also run metadata servers.",
            "Anything that already exists is left unchanged."
        })
final class ClusterCreate implements Callable<Integer> {
    /** Time for a metadata server to start, which includes recovery. */
    private static final long START_MS = 120_000;

    @Mixin ClusterCommand.Options options = new ClusterCommand.Options();

    @Option(
            names = "--name",
            required = true,
            paramLabel = "NAME",
            description = "Name of the cluster.")
    String name = "";

    @Option(
            names = "--host",
            paramLabel = "ADDRESS",
            description =
                    "Address at which other hosts reach this one, IPv4 or IPv6; default:"
                            + " that of the default route.")
    @Nullable String host;

    @Option(
            names = "--port",
            paramLabel = "PORT",
            defaultValue = "" + ConfigFiles.METADATA_PORT,
            description =
                    "Port of the metadata server; it also uses the next three ports;"
                            + " default: ${DEFAULT-VALUE}.")
    int port;

    @Option(
            names = "--replicas",
            paramLabel = "R",
            defaultValue = "3",
            description = "Replicas of each chunk; default: ${DEFAULT-VALUE}.")
    int replicas;

    @Option(
            names = "--invite",
            paramLabel = "N",
            defaultValue = "1",
            description = "Prints tokens for this many storage hosts; default: ${DEFAULT-VALUE}.")
    int invitations;

    @Option(
            names = "--invite-clients",
            paramLabel = "N",
            defaultValue = "0",
            description = "Then prints tokens for this many client hosts.")
    int clients;

    @Option(
            names = "--single-metadata",
            description =
                    "Runs a metadata server only on this host. Storage hosts then get no keys, but the cluster does not survive the loss of this host.")
    boolean singleMetadata;

    @Override
    public Integer call() throws Exception {
        if (!name.matches("[A-Za-z0-9][A-Za-z0-9._-]{0,63}")) {
            throw new CliException(
                    ExitCode.USAGE, "a cluster's name has letters, digits, '.', '-' and '_'");
        }
        if (port < 1
                || port > NewServer.PORT_MAX
                || replicas < 1
                || replicas > 7
                || invitations < 0
                || clients < 0) {
            throw new CliException(
                    ExitCode.USAGE, "ports are 1 to 65532, replicas 1 to 7, invitations 0 or more");
        }
        if (host != null) {
            host = ThisHost.own(host);
        }
        ClusterCommand.requireDirectories(options.disks());
        try (Services services = options.services()) {
            ConfigFiles files = options.files();
            files.prepare();
            try (var _ = files.lock()) {
                configure(files);
                services.start(files.servers());
                makeVolumeAndInvite(files.paths(), services);
            }
            suggestSnapshots();
            services.run();
        }
        return ExitCode.OK;
    }

    private void makeVolumeAndInvite(InstallPaths paths, Services services)
            throws IOException, InterruptedException {
        var admin = ConfigFile.load(paths.admin(), AdminConfig.class);
        try (var server = new AdminConnection(admin)) {
            MetadataBackupKey.setIfNew(paths, server.awaitStatus(START_MS, services::check));
            if (singleMetadata) {
                server.chooseSingleMetadata(true);
            }
            VolumeCommand.makeMain(server, replicas, paths.password());
            System.err.printf("the cluster %s is up, with the volume main%n", name);
            explainReplicas(server);
            ClusterInvite.print(server, admin, paths, invitations, false);
            try {
                var _ =
                        VolumeCommand.password(
                                server, ClientSettings.MAIN_VOLUME, paths.password());
            } catch (CliException e) {
                // The servers need no password, and an administrator may keep it elsewhere.
                System.err.println(e.getMessage());
            }
            ClusterInvite.print(server, admin, paths, clients, true);
        }
    }

    /** Writes to standard error, because scripts read the join commands from standard output. */
    private void suggestSnapshots() {
        System.err.printf(
                "snapshots are the only undo for rm; to keep one per hour for a day and one per day for a month:%n  keelfs snapshot schedule --keep 1h:24,1d:30%s%n",
                options.dirArgument());
    }

    private void explainReplicas(AdminConnection server) throws InterruptedException {
        int present =
                server.volume(
                                VolumeRequest.newBuilder()
                                        .setInfo(ClientSettings.MAIN_VOLUME)
                                        .build())
                        .getVolumes(0)
                        .getReplicas();
        if (present != replicas) {
            System.err.printf(
                    "main keeps its %s: keelfs volume set changes that%n",
                    Plural.of(present, "replica"));
        }
        if (present > 1
                && present > Math.max(options.disks().size(), server.status().getNodesCount())) {
            System.err.printf(
                    "main takes data when %d storage nodes have joined; to use it with a single node: keelfs volume set main --replicas 1%s%n",
                    present, options.dirArgument());
        }
    }

    private void configure(ConfigFiles files) throws IOException {
        CertificateAuthority authority = authority(files.paths().pki());
        if (!hasPeers(files)) {
            configureFirstHost(files, authority);
        } else {
            for (Path disk : options.disks()) {
                if (files.nodeOn(disk) == null) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "another metadata server may have issued names: add %s with `keelfs cluster invite` and `join`"
                                    .formatted(disk));
                }
            }
        }
        List<String> processes = new ArrayList<>(List.of(NewServer.CONFIG, "admin", "client"));
        processes.addAll(files.names("node"));
        for (var expired : files.expired(processes).entrySet()) {
            PemFile.write(expired.getKey(), authority.renew(expired.getValue()));
            System.err.println("renewed " + expired.getKey());
        }
    }

    /**
     * Whether the cluster has other metadata servers. If so, this host must not choose certificate
     * names, because another server may have issued any name.
     */
    private static boolean hasPeers(ConfigFiles files) throws IOException {
        String certificate = ConfigFiles.setting(files.paths().config(NewServer.CONFIG), "cert");
        return !certificate.isEmpty()
                && !MemberList.read(MemberList.fileBeside(Path.of(certificate))).isEmpty();
    }

    private void configureFirstHost(ConfigFiles files, CertificateAuthority authority)
            throws IOException {
        String address = host == null ? ThisHost.address() : host;
        var server = new ConfigFiles.Metadata(address, port);
        issue(authority, "metadata1", Role.METADATA);
        files.metadata(NewServer.CONFIG, "metadata1", address, port, NewServer.otherPorts(port));
        issue(authority, "admin", Role.ADMIN);
        files.admin("admin", server);
        String hostname = ThisHost.name();
        for (NodeDisk each : options.nodes) {
            Path disk = each.directory();
            if (files.nodeOn(disk) != null) {
                each.onKnown();
            } else {
                String node = authority.freeName(hostname + "-node", _ -> false);
                KeyRequest key = KeyRequest.create();
                var issued = authority.certify(node, Role.NODE, List.of(), key.encoded());
                authority.keep(issued);
                var _ =
                        files.keep(
                                new TlsIdentity(authority.certificate(), issued, key.key()),
                                List.of());
                files.node(node, disk, each.diskClass(), address, options.rack, server);
                each.announce(node);
            }
        }
        issue(authority, hostname + "-client1", Role.CLIENT);
        files.client(
                "client",
                ClientSettings.MAIN_VOLUME,
                hostname + "-client1",
                server,
                ConfigFiles.rackLine(options.rack));
    }

    private CertificateAuthority authority(Path directory) throws IOException {
        if (!Files.exists(directory.resolve("ca.crt"))) {
            return CertificateAuthority.create(directory, name);
        }
        if (!CertificateAuthority.exists(directory)) {
            throw new CliException(
                    ExitCode.IN_USE,
                    "this host belongs to a cluster, and the key of its authority is not in "
                            + directory);
        }
        var authority = CertificateAuthority.load(directory);
        String present = CertificateAuthority.clusterOf(authority.certificate());
        if (!present.equals(name)) {
            throw new CliException(
                    ExitCode.IN_USE,
                    "%s has the authority of another cluster: '%s'".formatted(directory, present));
        }
        return authority;
    }

    private static void issue(CertificateAuthority authority, String name, Role role)
            throws IOException {
        if (!authority.isIssued(name)) {
            var _ = authority.issue(name, role, List.of());
        }
    }
}
