package org.keelfs.cli.admin;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.host.PasswordRotation;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.config.ConfigFile;
import org.keelfs.config.TlsFiles;
import org.keelfs.crypto.BackupKey;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.wire.proto.MetadataProto.SetBackupKeyRequest;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code keelfs metadata backup-key}. */
@Command(
        name = "backup-key",
        description = {
            "Gives the cluster a new key for its backups, in secret/backup.key. Run it on the host of a metadata server.",
            "Older backups need the old key, which stays beside that file. After an interruption, run the command again."
        })
public final class MetadataBackupKey implements Callable<Integer> {
    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = {
                "Directory created by scripts/up or `keelfs cluster`;",
                "default: /etc/keelfs, or ./run in a checkout."
            })
    @Nullable Path dir;

    @Override
    public Integer call() throws Exception {
        replace(InstallPaths.of(dir));
        return ExitCode.OK;
    }

    /**
     * Sets the first backup key of a new cluster. In an existing cluster this is left to the
     * administrator, who has to keep a copy of the key.
     */
    public static void setIfNew(InstallPaths paths, StatusReply status)
            throws IOException, InterruptedException {
        if (status.getBackupKeyId().isEmpty() && status.getInodes() == 0) {
            replace(paths);
        }
    }

    /**
     * Generates and sets a new key. The key is made durable in its file before it is sent to the
     * server.
     */
    private static void replace(InstallPaths paths) throws IOException, InterruptedException {
        Path file = paths.backupKey();
        try (var leader = asServer(paths)) {
            if (Files.exists(file)) {
                try (var rotation = new PasswordRotation(file)) {
                    send(leader, rotation.next());
                    System.err.println("older backups need the key in " + rotation.finish());
                }
            } else {
                new ConfigFiles(paths).prepare();
                send(leader, file);
            }
        }
        System.err.printf(
                "the backup key is in %s, and has the id %s: keep a copy on another host, apart from the backups%n",
                file, new BackupKey(PasswordFile.read(file)).id());
    }

    private static void send(AdminConnection leader, Path file)
            throws IOException, InterruptedException {
        leader.callOrThrow(
                Rpcs.SET_BACKUP_KEY,
                SetBackupKeyRequest.newBuilder()
                        .setKey(ByteString.copyFrom(PasswordRotation.generate(file)))
                        .build());
    }

    /**
     * Connects with a metadata server's certificate, because someone who has stolen an
     * administrator's certificate must not be able to choose the key.
     */
    private static AdminConnection asServer(InstallPaths paths) throws IOException {
        List<String> servers = new ConfigFiles(paths).names("metadata");
        if (servers.isEmpty()) {
            throw new CliException(
                    ExitCode.USAGE,
                    paths.conf() + " has no metadata server: run this command on the host of one");
        }
        Path config = paths.config(servers.getFirst());
        var admin = ConfigFile.load(paths.admin(), AdminConfig.class);
        return new AdminConnection(
                admin,
                TlsFiles.load(
                        admin.ca(),
                        Path.of(ConfigFiles.setting(config, "cert")),
                        Path.of(ConfigFiles.setting(config, "key")),
                        Role.METADATA));
    }
}
