package org.keelfs.cli.cluster;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.cli.admin.BackupKeyOption;
import org.keelfs.cli.admin.HostPrivilegeOptions;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.ClientSettings;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.cli.volume.VolumeCommand;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;
import org.keelfs.config.SecretFile;
import org.keelfs.crypto.BackupKey;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.JoinToken;
import org.keelfs.report.MembersReport;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.RightsValue;
import org.keelfs.wire.proto.MetadataProto.RoleValue;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
        name = "invite",
        footer = "%nExample: keelfs cluster invite --client --valid-for 1h",
        description = {
            "Prints a single-use token for another host; into a pipe or a file, the whole join command.",
            "While a new cluster has fewer than three metadata servers, a new storage host also runs one.",
            "Only a client or the host of a metadata server gets the password of the volume."
        })
final class ClusterInvite implements Callable<Integer> {
    private static final int MINUTES = 60;

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = "The directory that was passed to `cluster create` or `join`.")
    @Nullable Path dir;

    @Option(
            names = "--node",
            description =
                    "The host may run storage nodes; the default without --client and --metadata.")
    boolean node;

    @Option(names = "--client", description = "The host may mount, and gets the password.")
    boolean client;

    @Option(
            names = "--metadata",
            description =
                    "The host may run a metadata server. It gets the CA key, an"
                            + " administrator's certificate and the password.")
    boolean metadata;

    @Option(
            names = "--no-metadata",
            description =
                    "The host gets no metadata server, even if the cluster has fewer than three.")
    boolean noMetadata;

    @Option(
            names = "--volume",
            paramLabel = "VOLUME",
            description =
                    "The client may also use this volume; may be repeated. The token"
                            + " carries only the password of the volume in this host's client.yaml."
                            + " Without that file, the volume is main, or the first --volume if main"
                            + " does not exist.")
    List<String> volumes = new ArrayList<>();

    @Option(
            names = "--valid-for",
            paramLabel = "TIME",
            converter = UnitOptions.Minutes.class,
            description = "How long the token is valid; default: " + MINUTES + "m.")
    int minutes = MINUTES;

    @Mixin HostPrivilegeOptions privileges = new HostPrivilegeOptions();
    @Mixin final BackupKeyOption backupKey = new BackupKeyOption();

    @Override
    public Integer call() throws Exception {
        if (!client && !volumes.isEmpty()) {
            throw new CliException(ExitCode.USAGE, "--volume needs --client");
        }
        if (privileges.value() != null && (!client || metadata)) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--role needs --client; the host of a metadata server has all permissions");
        }
        if (metadata && noMetadata) {
            throw new CliException(ExitCode.USAGE, "give --metadata or --no-metadata, not both");
        }
        InstallPaths paths = InstallPaths.of(dir);
        var admin = ConfigFile.load(paths.admin(), AdminConfig.class);
        try (var server = new AdminConnection(admin)) {
            print(server, admin, paths, 1);
        }
        return ExitCode.OK;
    }

    /**
     * Prints the tokens for several hosts.
     *
     * @param clients true for client hosts, false for storage hosts
     */
    static void print(
            AdminConnection server,
            AdminConfig admin,
            InstallPaths paths,
            int count,
            boolean clients)
            throws IOException, InterruptedException {
        var command = new ClusterInvite();
        command.client = clients;
        if (count > 0) {
            command.print(server, admin, paths, count);
        }
    }

    /**
     * Prints tokens, and says how to use them. A person is told to enter the token at a prompt,
     * because other users can read the command line of sudo or ssh. A script gets whole commands.
     */
    private void print(AdminConnection server, AdminConfig admin, InstallPaths paths, int count)
            throws IOException, InterruptedException {
        boolean metadataIfNeeded =
                admitsNodes()
                        && !metadata
                        && !noMetadata
                        && privileges.value() == null
                        && wantsServer(server.status());
        List<String> tokens = new ArrayList<>();
        while (tokens.size() < count) {
            try {
                tokens.add(invite(server, admin, paths, metadataIfNeeded));
            } catch (RpcException e) {
                if (!metadataIfNeeded || e.status() != RpcStatus.REFUSED) {
                    throw e;
                }
                // The cluster is not set up for more servers. Its status will say that it needs
                // them.
                System.err.println("the host gets no metadata server: " + e.getMessage());
                metadataIfNeeded = false;
            }
        }
        if (metadataIfNeeded) {
            System.err.println(
                    "until there are three metadata servers, each new storage host runs one, and gets the cluster's keys");
        }
        boolean terminal = System.console() != null;
        String roles =
                (metadata ? " --metadata" : "")
                        + (client ? " --client" : "")
                        + (admitsNodes() ? " --node DIR" : "");
        String these = count == 1 ? "this" : "one of these";
        System.err.printf(
                "On %s that joins, run %s within %s:%n",
                count == 1 ? "the host" : "each host",
                terminal
                        ? "`%s%s`, and enter %s".formatted(JoinToken.COMMAND, roles, these)
                        : these + " with" + roles,
                Plural.of(minutes, "minute"));
        tokens.forEach(
                token -> System.out.println(terminal ? token : JoinToken.COMMAND + " " + token));
    }

    /** No other host can join a cluster that listens on the loopback address. */
    private static boolean wantsServer(StatusReply status) {
        return MembersReport.wantsServer(status)
                && status.getMembersList().stream()
                        .noneMatch(
                                each ->
                                        each.getMember()
                                                .getHost()
                                                .matches("127\\..*|::1|localhost"));
    }

    private boolean admitsNodes() {
        return node || !(client || metadata);
    }

    private static boolean exists(AdminConnection server, String volume)
            throws InterruptedException {
        return server
                .volume(VolumeRequest.newBuilder().setList(true).build())
                .getVolumesList()
                .stream()
                .anyMatch(each -> each.getName().equals(volume));
    }

    /**
     * @param metadataIfNeeded whether the host also runs a metadata server, if the cluster still
     *     lacks one when it joins
     */
    private String invite(
            AdminConnection server, AdminConfig admin, InstallPaths paths, boolean metadataIfNeeded)
            throws IOException, InterruptedException {
        var secret = OneTimeSecret.random();
        var request =
                InviteRequest.newBuilder()
                        .setProof(ByteString.copyFrom(secret.proof()))
                        .setMinutes(minutes)
                        .setNodes(admitsNodes())
                        .setMetadata(metadata || metadataIfNeeded)
                        .setMetadataIfNeeded(metadataIfNeeded);
        if (request.getMetadata() && backupKey.read(paths) instanceof BackupKey key) {
            request.setBackupKeyProof(ByteString.copyFrom(key.proof()));
        }
        RightsValue limits = privileges.value();
        if (limits != null && limits.getRole() != RoleValue.ROLE_ROOT) {
            request.setRights(limits);
        }
        if (client) {
            String volume = ClientSettings.MAIN_VOLUME;
            Path file = PasswordFile.defaultFile(paths);
            // The host of an additional metadata server need not be a client.
            if (Files.exists(paths.client())) {
                var mount = ConfigFile.load(paths.client(), MountConfig.class);
                volume = mount.volume();
                file = mount.passwordFile();
            } else if (!volumes.isEmpty() && !exists(server, volume)) {
                volume = volumes.getFirst();
            }
            byte[] password =
                    VolumeCommand.password(server, volume, SecretFile.passwordOf(file, volume));
            for (String other : volumes) {
                var _ = VolumeCommand.find(server, other);
            }
            request.addVolumes(volume)
                    .addAllVolumes(volumes.stream().filter(Predicate.not(volume::equals)).toList())
                    .setPassword(ByteString.copyFrom(secret.encrypt(password)));
        } else if (request.getMetadata()) {
            try {
                byte[] password =
                        VolumeCommand.password(
                                server,
                                ClientSettings.MAIN_VOLUME,
                                SecretFile.passwordOf(
                                        PasswordFile.defaultFile(paths),
                                        ClientSettings.MAIN_VOLUME));
                request.setPassword(ByteString.copyFrom(secret.encrypt(password)));
            } catch (CliException e) {
                // The servers need no password, and an administrator may keep it elsewhere.
                System.err.println("the token carries no password: " + e.getMessage());
            }
        }
        return Invitations.register(server, admin, request, secret).encoded();
    }
}
