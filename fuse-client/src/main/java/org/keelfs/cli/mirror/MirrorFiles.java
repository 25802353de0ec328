package org.keelfs.cli.mirror;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.regex.Pattern;
import org.keelfs.base.FileTrees;
import org.keelfs.cli.cluster.Invitations;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.JoinClient;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.host.ThisHost;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.volume.VolumeCommand;
import org.keelfs.config.SecretFile;
import org.keelfs.crypto.OneTimeSecret;
import org.keelfs.join.JoinToken;
import org.keelfs.security.pki.KeyRequest;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.InviteRequest;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;

/**
 * The files of a mirror on the host that runs it: for each site, those of a client. They lie among
 * the secrets, because they include both passwords.
 */
record MirrorFiles(Path directory) {
    private static final Pattern VOLUME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]*");

    static MirrorFiles of(InstallPaths paths, String volume) {
        if (!VOLUME.matcher(volume).matches()) {
            throw new CliException(ExitCode.USAGE, "'" + volume + "' is not the name of a volume");
        }
        return new MirrorFiles(paths.secret().resolve("mirrors").resolve(volume));
    }

    /** This host's own cluster. */
    InstallPaths here() {
        return InstallPaths.of(directory.resolve("here"));
    }

    InstallPaths there() {
        return InstallPaths.of(directory.resolve("there"));
    }

    /** Returns a token with which a process of this mirror can join the administrator's cluster. */
    static JoinToken invite(
            AdminOptions admin, AdminConnection server, String volume, String account, int minutes)
            throws IOException, InterruptedException {
        var secret = OneTimeSecret.random();
        var request =
                InviteRequest.newBuilder()
                        .setProof(ByteString.copyFrom(secret.proof()))
                        .setMinutes(minutes)
                        .addVolumes(volume)
                        .setPassword(
                                ByteString.copyFrom(
                                        secret.encrypt(password(admin, server, volume))))
                        .setMirrorAccount(account);
        return Invitations.register(server, admin.load(), request, secret);
    }

    /** Reads a volume's password on this host, or throws. */
    static byte[] password(AdminOptions admin, AdminConnection server, String volume)
            throws IOException, InterruptedException {
        Path file = SecretFile.passwordOf(PasswordFile.defaultFile(admin.paths()), volume);
        return VolumeCommand.password(server, volume, file);
    }

    /** What a token has given, until it is stored. */
    record Joined(JoinToken token, JoinClient.Admitted admitted, TlsIdentity identity) {
        /** Uses a token up. */
        static Joined with(JoinToken token) throws IOException, InterruptedException {
            KeyRequest key = KeyRequest.create();
            var request =
                    JoinRequest.newBuilder()
                            .setProof(ByteString.copyFrom(token.secret().proof()))
                            .setHostname(ThisHost.name())
                            .setClientKey(ByteString.copyFrom(key.encoded()))
                            .setMirror(true);
            JoinClient.Admitted admitted = new JoinClient(token).ask(request.build());
            JoinReply reply = admitted.reply();
            return new Joined(
                    token,
                    admitted,
                    new TlsIdentity(
                            JoinClient.certificate(reply.getAuthority()),
                            JoinClient.certificate(reply.getClientCertificate()),
                            key.key()));
        }

        /** Replaces the files of one site. */
        void store(InstallPaths site) throws IOException {
            JoinReply reply = admitted.reply();
            Path all = site.conf().resolveSibling("");
            if (Files.exists(all)) {
                FileTrees.delete(all);
            }
            Files.createDirectories(
                    all,
                    PosixFilePermissions.asFileAttribute(
                            PosixFilePermissions.fromString("rwx------")));
            var files = new ConfigFiles(site);
            files.prepare();
            List<MetadataMember> members = reply.getGroup().getMembersList();
            String name = files.keep(identity, members.size() > 1 ? members : List.of());
            files.password(
                    reply.getVolume(), token.secret().decrypt(reply.getPassword().toByteArray()));
            files.client("client", reply.getVolume(), name, admitted.leader(), "");
        }
    }
}
