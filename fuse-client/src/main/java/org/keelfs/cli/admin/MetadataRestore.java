package org.keelfs.cli.admin;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.backup.BackupFile;
import org.keelfs.backup.StoreRestorer;
import org.keelfs.base.FileTrees;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.DataDirectory;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.PasswordRotation;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.InterruptNotice;
import org.keelfs.config.ConfigException;
import org.keelfs.crypto.BackupKey;
import org.keelfs.crypto.GeneratedPassword;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The command {@code keelfs metadata restore}, which recovers a cluster that has lost its metadata
 * servers. It makes this host the only metadata server, from a backup or from the data directory of
 * a surviving server, and revokes the former servers.
 */
@Command(
        name = "restore",
        description = {
            "Makes this host the only metadata server, with the database of a backup or of a surviving server.",
            "All servers must be stopped. A new host gets certificates and settings from the backup.",
            "The replaced database is kept, and the former servers are revoked.",
            "All sessions end, and nothing is deleted until --accept or `keelfs fsck --repair` has accepted the restore."
        })
final class MetadataRestore implements Callable<Integer> {
    private static final String STORE = BackupFile.STORE;

    @Parameters(
            paramLabel = "FILE|DIRECTORY",
            description = "A backup, or the data-dir of the server that has survived.")
    Path source = Path.of("");

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = {
                "Directory created by scripts/up or `keelfs cluster`, or a new one;",
                "default: /etc/keelfs, or ./run in a checkout."
            })
    @Nullable Path dir;

    @Option(
            names = "--host",
            paramLabel = "ADDRESS",
            description =
                    "Address of a new host; default: that of the backup's server if this host has"
                            + " it, else that of the default route.")
    @Nullable String host;

    @Mixin BackupKeyOption keyFile = new BackupKeyOption();

    @Option(
            names = "--accept",
            description =
                    "The server accepts the restore itself if it is exact. Nodes then delete all data that is newer than the backup.")
    boolean accept;

    @Option(names = "--unencrypted", description = BackupKeyOption.UNENCRYPTED)
    boolean unencrypted;

    @Option(
            names = "--new-authority",
            description =
                    "After a theft: replaces the certificate authority and all secrets of the metadata servers."
                            + " Stop all nodes first. Every other host and every user then needs a new token.")
    boolean newAuthority;

    private @Nullable BackupKey key;

    /** The directories of this host's metadata servers, by their real paths. */
    private final Map<Path, DataDirectory> locked = new HashMap<>();

    private final String time = DataDirectory.now();

    @Override
    public Integer call() throws Exception {
        var files = new ConfigFiles(InstallPaths.of(dir));
        List<String> configured = files.names("metadata");
        checkSource(files, configured);
        if (newAuthority) {
            // Running nodes would continue to trust the old CA.
            DataDirectory.requireStopped(
                    files.servers().stream().filter(each -> !each.isMetadataServer()).toList());
        }
        String process = configured.isEmpty() ? "metadata1" : configured.getFirst();
        Set<Path> directories = new HashSet<>();
        for (String each : configured) {
            Path directory = dataDirectory(files, each);
            if (Files.isDirectory(directory)) {
                directories.add(directory.toRealPath());
                process = Files.isSameFile(directory, source) ? each : process;
            }
        }
        if (Files.isDirectory(source)) {
            directories.add(source.toRealPath());
        }
        Path data = dataDirectory(files, process).toAbsolutePath();
        Path existing = data;
        while (!Files.exists(existing)) {
            existing = existing.resolveSibling("");
        }
        try {
            DataDirectory.makePrivate(data);
            directories.add(data.toRealPath());
            for (Path directory : directories) {
                var opened = DataDirectory.lock(directory, "a metadata server or another restore");
                locked.put(directory, opened);
                opened.finishReplacement(time);
            }
            restore(files, process, existing);
        } finally {
            for (DataDirectory directory : locked.values()) {
                directory.close();
            }
        }
        return ExitCode.OK;
    }

    private void checkSource(ConfigFiles files, List<String> configured) throws IOException {
        boolean isNewHost = configured.isEmpty();
        // An interrupted restore may have written the configuration already.
        if (host != null
                && !isNewHost
                && !host.equals(
                        ConfigFiles.setting(files.paths().config(configured.getFirst()), "host"))) {
            throw new CliException(
                    ExitCode.USAGE, "--host is for a new host, and this one has a metadata server");
        }
        if (!Files.exists(source)) {
            throw new NoSuchFileException(source.toString());
        }
        if (!Files.isDirectory(source)) {
            if (newAuthority) {
                keyFile.findAmongEarlier(source, files.paths());
            }
            key = keyFile.verify(source, files.paths(), unencrypted);
        } else if (!DataDirectory.hasDatabase(source)) {
            throw new CliException(
                    ExitCode.USAGE,
                    source
                            + " is not the data-dir of a metadata server: name such a directory, or one backup file");
        } else if (isNewHost) {
            throw new CliException(
                    ExitCode.USAGE,
                    "a data-dir has no certificates: restore it on its own host, or restore a"
                            + " backup here first");
        }
    }

    private static Path dataDirectory(ConfigFiles files, String process) {
        Path config = files.paths().config(process);
        if (!Files.exists(config)) {
            return files.paths().data().resolve(process);
        }
        String directory = ConfigFiles.setting(config, "data-dir");
        if (directory.isEmpty()) {
            throw new ConfigException(config + ": setting 'data-dir' is missing");
        }
        return Path.of(directory);
    }

    /**
     * Prepares the new database next to the old one, and only then changes the host's setup.
     *
     * @param owned a directory owned by the user who runs the server
     */
    private void restore(ConfigFiles files, String process, Path owned) throws IOException {
        Path data = dataDirectory(files, process).toAbsolutePath();
        Path plain = data.resolve("restore-in-progress");
        Path unpacked = newAuthority ? data.resolve(StoreRestorer.NEW_AUTHORITY_DIRECTORY) : plain;
        FileTrees.delete(plain);
        FileTrees.delete(unpacked);
        try (var _ =
                new InterruptNotice(
                        "the restore is not complete: run the command again", Duration.ZERO)) {
            DataDirectory.makePrivate(unpacked);
            unpack(unpacked);
            var server = new RestoredHost(files, process, unpacked, host, newAuthority);
            server.requireNoLeader();
            Set<String> former = server.formerServers();
            byte[] newBackupKey =
                    server.distrustsSecrets()
                            ? GeneratedPassword.random().getBytes(StandardCharsets.US_ASCII)
                            : null;
            StoreRestorer.Restored restored =
                    prepare(unpacked.resolve(STORE), former, newBackupKey);
            if (newBackupKey != null) {
                // The key must be durable before any server can encrypt a backup with it.
                files.prepare();
                PasswordRotation.install(files.paths().backupKey(), newBackupKey);
            }
            server.certify(restored.revokedUntilMs());
            for (String other : files.names("metadata")) {
                if (!other.equals(process)) {
                    retire(server, other, dataDirectory(files, other).toAbsolutePath());
                }
            }
            lockedAt(data).replace(unpacked.resolve(STORE), time);
            server.configure();
            if (key != null && newBackupKey == null) {
                keyFile.install(files.paths());
            }
            server.handOver(owned);
            former.remove(server.name());
            report(server, former, restored, files.paths());
        } finally {
            FileTrees.delete(unpacked);
        }
    }

    private void unpack(Path unpacked) throws IOException {
        if (!Files.isDirectory(source)) {
            BackupFile.unpack(source, key, unpacked);
            return;
        }
        Path store = source.resolve(STORE).toRealPath();
        for (Path file : FileTrees.list(store)) {
            Files.copy(file, unpacked.resolve(STORE).resolve(store.relativize(file)));
        }
    }

    private StoreRestorer.Restored prepare(
            Path store, Set<String> former, byte @Nullable [] newBackupKey) throws IOException {
        StoreRestorer restorer =
                ServiceLoader.load(StoreRestorer.class)
                        .findFirst()
                        .orElseThrow(() -> new IOException("this program has no metadata server"));
        StoreRestorer.Restored restored;
        try {
            restored =
                    restorer.restore(
                            store,
                            Files.isDirectory(source) ? source : null,
                            former,
                            accept,
                            newBackupKey);
        } catch (IOException | RuntimeException e) {
            throw new IOException(source + " cannot be restored: " + e.getMessage(), e);
        }
        for (Path path : FileTrees.list(store)) {
            FileTrees.sync(path);
        }
        return restored;
    }

    private DataDirectory lockedAt(Path directory) throws IOException {
        return Objects.requireNonNull(locked.get(directory.toRealPath()));
    }

    private void retire(RestoredHost server, String other, Path directory) throws IOException {
        Path aside =
                Files.isDirectory(directory)
                        ? lockedAt(directory).setAside(time)
                        : directory.resolve("replaced-" + time);
        DataDirectory.makePrivate(aside);
        server.retire(other, aside);
    }

    private void report(
            RestoredHost server,
            Set<String> others,
            StoreRestorer.Restored restored,
            InstallPaths paths) {
        if (!others.isEmpty()) {
            System.out.println(
                    "revoked, and never to be started again: " + String.join(", ", others));
        }
        System.out.printf(
                "%s at %s is restored, as the only metadata server%n",
                server.name(), server.address());
        if (!restored.inexact().isEmpty()) {
            System.out.println("the restore is not exact: " + restored.inexact());
        }
        if (restored.lockedOut() instanceof StoreRestorer.LockedOut lockedOut) {
            reportNewSecrets(lockedOut, paths);
        } else if (accept && restored.inexact().isEmpty()) {
            System.out.println(
                    "next: start all nodes and this server; keelfs status then says whether the restore needs more");
        } else {
            System.out.println(
                    "next: start it and all nodes, look at the files, then run keelfs fsck --repair");
        }
    }

    private void reportNewSecrets(StoreRestorer.LockedOut lockedOut, InstallPaths paths) {
        System.out.println(
                newAuthority
                        ? "The cluster has a new certificate authority. No earlier certificate, token or password of a user is valid."
                        : "The backup is of an earlier certificate authority. The present one stays, and no token or password of a user is valid.");
        var steps = new ArrayList<String>();
        steps.add("Start the servers of this host.");
        if (!Files.exists(paths.password())) {
            steps.add(
                    "Copy the password files of the volumes from a client to "
                            + paths.password().resolveSibling(""));
        }
        steps.add("Change the password of each volume: keelfs volume passwd VOLUME");
        if (newAuthority) {
            steps.add(
                    "For one other host after another, run keelfs cluster invite with --node, --client or --metadata as it needs, and run the printed command there.");
        } else {
            steps.add("Start the storage nodes of the other hosts.");
        }
        steps.add("Remove each node of a stolen host: keelfs node remove NODE");
        steps.add("Look at the files, then accept the restore: keelfs fsck --repair");
        steps.add(
                "Keep a copy of the new backup key %s, run keelfs metadata backup, and delete the older backups and backup.key.until-*."
                        .formatted(paths.backupKey()));
        if (!lockedOut.users().isEmpty()) {
            steps.add(
                    "Give each user a token, with keelfs user passwd USER --volume VOLUME: "
                            + String.join(", ", lockedOut.users()));
        }
        System.out.println("Next steps:");
        for (int i = 0; i < steps.size(); i++) {
            System.out.printf("  %d. %s%n", i + 1, steps.get(i));
        }
        lockedOut
                .privateVolumes()
                .forEach(
                        (volume, owner) ->
                                System.out.printf(
                                        "To open the private volume %s, %s needs a device that is still logged in, the recovery code, or a member's help.%n",
                                        Printable.of(volume), owner));
    }
}
