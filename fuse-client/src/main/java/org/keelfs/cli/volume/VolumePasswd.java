package org.keelfs.cli.volume;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.host.PasswordRotation;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.config.SecretFile;
import org.keelfs.crypto.Keyring;
import org.keelfs.crypto.MasterKey;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.VolumesProto.VolumeChangeReply;
import org.keelfs.wire.proto.VolumesProto.VolumePasswdRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "passwd",
        description = {
            "Changes the password of an ordinary volume. Its key is unchanged, so mounts"
                    + " and logins keep working.",
            "Without --new-password-file, a generated password replaces the old one in its file. After an interruption, run the same command again."
        })
final class VolumePasswd implements Callable<Integer> {
    @Mixin AdminOptions admin = new AdminOptions();

    @Parameters(paramLabel = "VOLUME", description = "Name of the volume.")
    String name = "";

    @Option(names = "--password-file", paramLabel = "FILE", description = KeyGrant.PASSWORD_FILE)
    @Nullable Path passwordFile;

    @Option(
            names = "--new-password-file",
            paramLabel = "FILE",
            description =
                    "File containing the new password; if it is missing, it is created with"
                            + " a generated password. The old file stays as it is.")
    @Nullable Path newPasswordFile;

    @Override
    public Integer call() throws Exception {
        Path file =
                passwordFile == null
                        ? SecretFile.passwordOf(PasswordFile.defaultFile(admin.paths()), name)
                        : passwordFile;
        try (var server = admin.connectAsAdminOrUser()) {
            if (!VolumeCommand.find(server, name).getOwner().isEmpty()) {
                throw new CliException(
                        ExitCode.USAGE,
                        "the volume %s is private, and has no password; `keelfs user passwd` changes your own"
                                .formatted(name));
            }
            if (admin.isLoggedInUser()) {
                throw new CliException(
                        ExitCode.REFUSED, "only an administrator changes the password of a volume");
            }
            if (newPasswordFile == null) {
                replaceInFile(server, file);
            } else {
                change(server, file, newPasswordFile);
                System.err.printf(
                        "the volume %s has the password in %s; %s is not changed%n",
                        name, newPasswordFile, file);
            }
        }
        System.err.println(
                "each host needs the new password in its password-file before its next mount");
        return ExitCode.OK;
    }

    private void replaceInFile(AdminConnection server, Path file)
            throws IOException, InterruptedException {
        if (!Files.isRegularFile(file)) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "there is no file %s: name the old password with --password-file"
                            .formatted(file));
        }
        try (var rotation = new PasswordRotation(file)) {
            List<byte[]> old = SecretFile.read(file).readings();
            for (VolumeInfo other : VolumeListing.all(server).getVolumesList()) {
                if (!other.getName().equals(name)
                        && other.getOwner().isEmpty()
                        && old.stream().anyMatch(password -> opens(password, other))) {
                    throw new CliException(
                            ExitCode.IN_USE,
                            "%s also opens the volume %s: add --new-password-file %s"
                                    .formatted(
                                            file,
                                            other.getName(),
                                            Files.exists(rotation.next())
                                                    ? rotation.next()
                                                    : "FILE"));
                }
            }
            change(server, file, rotation.next());
            Path kept = rotation.finish();
            System.err.printf(
                    "the volume %s has a new password, in %s; older backups need the one in %s%n",
                    name, file, kept);
        }
    }

    /**
     * Changes the volume's password. The new password is made durable in its file before the server
     * is told, so that the valid password is on disk at every moment.
     */
    private void change(AdminConnection server, Path oldFile, Path newFile)
            throws IOException, InterruptedException {
        VolumeInfo volume = VolumeCommand.find(server, name);
        byte[] password = Files.exists(newFile) ? PasswordRotation.readDurably(newFile) : null;
        ByteString keyring = volume.getKeyring();
        // If an interrupted run has set the keyring, the call only confirms that the keyring is
        // durable.
        if (password == null || !opens(password, volume)) {
            MasterKey key =
                    Keyring.open(
                            keyring.toByteArray(), VolumeCommand.password(server, name, oldFile));
            keyring =
                    ByteString.copyFrom(
                            Keyring.encrypt(
                                    key,
                                    password == null
                                            ? PasswordRotation.generate(newFile)
                                            : password));
        }
        var request =
                VolumePasswdRequest.newBuilder()
                        .setName(name)
                        .setId(volume.getId())
                        .setOldKeyring(volume.getKeyring())
                        .setNewKeyring(keyring);
        try {
            tellInvitations(server.callOrThrow(Rpcs.VOLUME_PASSWD, request.build()));
        } catch (RpcException e) {
            if (e.status() == RpcStatus.REFUSED) {
                throw e;
            }
            throw new CliException(
                    ExitCode.UNREACHABLE,
                    "the volume may have the password in %s now: keep this file, and run the command again (%s)"
                            .formatted(newFile, e.getMessage()));
        }
    }

    private static boolean opens(byte[] password, VolumeInfo volume) {
        try {
            var _ = Keyring.open(volume.getKeyring().toByteArray(), password);
            return true;
        } catch (FsException _) {
            return false;
        }
    }

    static void tellInvitations(VolumeChangeReply reply) {
        if (reply.getEndedInvitations() > 0) {
            System.err.printf(
                    "%s ended; `keelfs cluster invite` prints new tokens%n",
                    Plural.of(
                            reply.getEndedInvitations(),
                            "invitation for this volume has",
                            "invitations for this volume have"));
        }
    }
}
