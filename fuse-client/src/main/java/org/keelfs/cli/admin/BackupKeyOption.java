package org.keelfs.cli.admin;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.keelfs.backup.BackupFile;
import org.keelfs.base.FsException;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.host.PasswordRotation;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.crypto.BackupKey;
import picocli.CommandLine.Option;

/**
 * The option that names the file of the backup key, which encrypts metadata backups. It also finds
 * the key that a given backup needs, and verifies the backup with it.
 */
public final class BackupKeyOption {
    @Option(
            names = "--key-file",
            paramLabel = "FILE",
            description = "File containing the backup key; default: secret/backup.key in DIR.")
    @Nullable Path given;

    /** The description of the option --unencrypted. */
    static final String UNENCRYPTED =
            "Accepts a backup that was made without a key. Nothing proves who wrote it.";

    private Path file(InstallPaths paths) {
        return given == null ? paths.backupKey() : given;
    }

    /** Reads the key. Returns null if the option is absent and this host has no key. */
    public @Nullable BackupKey read(InstallPaths paths) throws IOException {
        try {
            return given == null && !Files.exists(file(paths))
                    ? null
                    : new BackupKey(PasswordFile.read(file(paths)));
        } catch (FsException e) {
            throw new CliException(ExitCode.USAGE, file(paths) + ": " + e.getMessage());
        }
    }

    /**
     * Verifies an entire backup, and returns its key, or null if it is not encrypted.
     *
     * @param acceptsPlain whether an unencrypted backup is accepted
     * @throws CliException if the key does not match, or the backup is not encrypted
     */
    @Nullable BackupKey verify(Path backup, InstallPaths paths, boolean acceptsPlain)
            throws IOException {
        BackupFile.verify(backup);
        String id = BackupFile.keyId(backup);
        if (id == null) {
            if (!acceptsPlain) {
                throw new CliException(
                        ExitCode.REFUSED,
                        backup
                                + " is not encrypted, so anybody could have written it: add --unencrypted if you trust it");
            }
            BackupFile.requireKnownFormat(backup, null);
            return null;
        }
        BackupKey key = read(paths);
        if (key == null || !key.id().equals(id)) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "%s needs the backup key %s, and %s %s: name the key with --key-file; earlier keys are in backup.key.until-*"
                            .formatted(
                                    backup,
                                    id,
                                    file(paths),
                                    key == null ? "is missing" : "has " + key.id()));
        }
        BackupFile.authenticate(backup, key);
        BackupFile.requireKnownFormat(backup, key);
        return key;
    }

    /** Whether the option is absent, and this host is known to have no key. */
    boolean isAbsent(InstallPaths paths) {
        return given == null && Files.notExists(paths.backupKey());
    }

    /**
     * Selects the backup's key from this host's earlier keys, if it is among them. An interrupted
     * replacement of the CA may already have replaced that key.
     */
    void findAmongEarlier(Path backup, InstallPaths paths) throws IOException {
        if (given != null && !given.toAbsolutePath().normalize().equals(paths.backupKey())) {
            return;
        }
        BackupFile.verify(backup);
        String id = BackupFile.keyId(backup);
        if (read(paths) instanceof BackupKey present && !present.id().equals(id)) {
            for (Path earlier : PasswordRotation.earlier(paths.backupKey())) {
                if (new BackupKey(PasswordFile.read(earlier)).id().equals(id)) {
                    System.err.println("this backup has an earlier key: " + earlier);
                    given = earlier;
                    return;
                }
            }
        }
    }

    /**
     * Installs the named key as this host's backup key. A different existing key is kept next to
     * the key file.
     */
    void install(InstallPaths paths) throws IOException {
        new ConfigFiles(paths).prepare();
        if (PasswordRotation.install(paths.backupKey(), PasswordFile.read(file(paths)))
                instanceof Path other) {
            System.out.println(
                    "the key of this backup is in use again; the other one is in " + other);
        }
    }
}
