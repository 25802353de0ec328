package org.keelfs.cli.admin;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.keelfs.backup.BackupFile;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.FsException;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.host.PasswordRotation;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.crypto.BackupKey;
import picocli.CommandLine.Option;

/** The option that names the file of the backup key. */
public final class BackupKeyOption {
    @Option(
            names = "--key-file",
            paramLabel = "FILE",
            description = "Has the backup key; default: secret/backup.key in DIR.")
    @Nullable Path given;

    private Path file(InstallPaths paths) {
        return given == null ? paths.backupKey() : given;
    }

    /** Null: the option is absent, and this host has no key. */
    public @Nullable BackupKey read(InstallPaths paths) throws IOException {
        try {
            return given == null && !Files.exists(file(paths))
                    ? null
                    : new BackupKey(PasswordFile.read(file(paths)));
        } catch (FsException e) {
            throw new CliException(ExitCode.USAGE, file(paths) + ": " + e.getMessage());
        }
    }

    /** Checks all of a backup, and returns its key. Null: it is not encrypted. */
    @Nullable BackupKey verify(Path backup, InstallPaths paths) throws IOException {
        BackupFile.verify(backup);
        String id = BackupFile.keyId(backup);
        if (id == null) {
            return null;
        }
        BackupKey key = read(paths);
        if (key == null || !key.id().equals(id)) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "%s needs the backup key %s, and %s %s: name the key with --key-file"
                            .formatted(
                                    backup,
                                    id,
                                    file(paths),
                                    key == null ? "is missing" : "has " + key.id()));
        }
        BackupFile.authenticate(backup, key);
        return key;
    }

    /** Makes the named key that of this host. Another one stays beside its file. */
    void install(InstallPaths paths) throws IOException {
        byte[] text = PasswordFile.read(file(paths));
        Path own = paths.backupKey();
        if (!Files.exists(own)) {
            new ConfigFiles(paths).prepare();
            AtomicFile.write(own, text, "rw-------");
        } else if (!new String(Files.readAllBytes(own), StandardCharsets.UTF_8)
                .strip()
                .equals(new String(text, StandardCharsets.UTF_8))) {
            try (var rotation = new PasswordRotation(own)) {
                AtomicFile.write(rotation.next(), text, "rw-------");
                System.out.println(
                        "the key of this backup is in use again; the other one is in "
                                + rotation.finish());
            }
        }
    }
}
