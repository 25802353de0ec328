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
import org.keelfs.cli.admin.BackupKeyOption;
import org.keelfs.cli.admin.HostPrivilegeOptions;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.JoinClient;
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
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.RightsValue;
import org.keelfs.wire.proto.MetadataProto.RoleValue;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
        name = "invite",
        footer = "%nExample: keelfs cluster invite --client --valid-for 1h",
        description = {
            "Prints a join command for another host, with a single-use token.",
            "Only a token for a client or a metadata server carries the password of the volume. The servers cannot read it."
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
        InstallPaths paths = InstallPaths.of(dir);
        var admin = ConfigFile.load(paths.admin(), AdminConfig.class);
        try (var server = new AdminConnection(admin)) {
            String command = invite(server, admin, paths);
            System.err.printf(
                    "On the host that joins, run this with%s%s%s:%n",
                    metadata ? " --metadata" : "",
                    client ? " --client" : "",
                    admitsNodes() ? " --node DIR" : "");
            System.out.println(command);
        }
        return ExitCode.OK;
    }

    /**
     * Prints the join commands for several hosts.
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
        if (count > 0) {
            System.err.printf(
                    count == 1
                            ? "On one %s host, run this within %d minutes, with %s:%n"
                            : "On each %s host, run one of these within %d minutes, with %s:%n",
                    clients ? "client" : "storage",
                    MINUTES,
                    clients ? "--client" : "--node DIR for each disk");
        }
        var command = new ClusterInvite();
        command.client = clients;
        for (int i = 0; i < count; i++) {
            System.out.println(command.invite(server, admin, paths));
        }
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

    private String invite(AdminConnection server, AdminConfig admin, InstallPaths paths)
            throws IOException, InterruptedException {
        var secret = OneTimeSecret.random();
        var request =
                InviteRequest.newBuilder()
                        .setProof(ByteString.copyFrom(secret.proof()))
                        .setMinutes(minutes)
                        .setNodes(admitsNodes())
                        .setMetadata(metadata)
                        .setBackupKeyProof(backupKeyProof(paths));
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
        } else if (metadata) {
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
        List<MetadataMember> members =
                server.callOrThrow(Rpcs.INVITE, request.build()).getMembersList();
        if (members.size() == 1 && server.view().getGroup().isEmpty()) {
            // A single server may listen on all addresses.
            members =
                    members.stream()
                            .map(each -> each.toBuilder().setHost(server.host()).build())
                            .toList();
        }
        String authority = PeerIdentity.fingerprintOf(TlsIdentity.readCertificate(admin.ca()));
        var token =
                new JoinToken(
                        members.stream().map(JoinClient::joinPortOf).toList(), authority, secret);
        return "keelfs cluster join " + token.encoded();
    }

    private ByteString backupKeyProof(InstallPaths paths) throws IOException {
        return metadata && backupKey.read(paths) instanceof BackupKey key
                ? ByteString.copyFrom(key.proof())
                : ByteString.EMPTY;
    }
}
