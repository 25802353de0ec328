package org.keelfs.cli.admin;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.backup.BackupFile;
import org.keelfs.backup.StoreRestorer;
import org.keelfs.base.FileTrees;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.config.ConfigException;
import org.keelfs.crypto.BackupKey;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs metadata restore}. */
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
                "A directory that scripts/up or `keelfs cluster` made, or a new one;",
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
            names = "--unencrypted",
            description =
                    "Accepts a backup without a key, such as one of release 0.1.0. Nothing proves who wrote it.")
    boolean unencrypted;

    @Option(
            names = "--accept",
            description =
                    "The server accepts the restore itself if it is exact. Nodes then delete all data that is newer than the backup.")
    boolean accept;

    private @Nullable BackupKey key;

    private final List<FileChannel> locks = new ArrayList<>();
    private final String time = MetadataBackup.now();

    @Override
    public Integer call() throws Exception {
        var files = new ConfigFiles(InstallPaths.of(dir));
        List<String> configured = files.names("metadata");
        checkSource(configured.isEmpty());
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
            makePrivate(data);
            directories.add(data.toRealPath());
            for (Path directory : directories) {
                lock(directory);
            }
            restore(files, process, existing);
        } finally {
            for (FileChannel lock : locks) {
                lock.close();
            }
        }
        return ExitCode.OK;
    }

    private void checkSource(boolean isNewHost) throws IOException {
        if (host != null && !isNewHost) {
            throw new CliException(
                    ExitCode.USAGE, "--host is for a new host, and this one has a metadata server");
        }
        if (!Files.exists(source)) {
            throw new NoSuchFileException(source.toString());
        }
        if (!Files.isDirectory(source)) {
            key = keyFile.verify(source, InstallPaths.of(dir));
            if (key == null && !unencrypted) {
                throw new CliException(
                        ExitCode.REFUSED,
                        source
                                + " is not encrypted, so anybody could have written it: add --unencrypted if you trust it");
            }
        } else if (!Files.isDirectory(source.resolve(STORE))) {
            throw new CliException(
                    ExitCode.USAGE, source + " is not the data-dir of a metadata server");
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

    private static void makePrivate(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            Files.createDirectories(directory);
            Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx------"));
            FileTrees.sync(directory.resolveSibling(""));
        }
    }

    /** Takes the lock that a running server holds. */
    private void lock(Path directory) throws IOException {
        FileChannel file =
                FileChannel.open(
                        directory.resolve("lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
        locks.add(file);
        if (file.tryLock() == null) {
            throw new CliException(
                    ExitCode.IN_USE,
                    "a metadata server or another restore uses %s: stop it first"
                            .formatted(directory));
        }
    }

    /**
     * Prepares the new database beside the old one, and changes the host only after that.
     *
     * @param owned a directory of the user who runs the server
     */
    private void restore(ConfigFiles files, String process, Path owned) throws IOException {
        Path data = dataDirectory(files, process).toAbsolutePath();
        Path unpacked = data.resolve("restore-in-progress");
        FileTrees.delete(unpacked);
        try {
            makePrivate(unpacked);
            unpack(unpacked);
            var server = new RestoredHost(files, process, unpacked, host);
            server.requireNoLeader();
            Set<String> former = server.formerServers();
            StoreRestorer.Restored restored = prepare(unpacked.resolve(STORE), former);
            server.certify(restored.revokedUntilMs());
            for (String other : files.names("metadata")) {
                if (!other.equals(process)) {
                    Path directory = dataDirectory(files, other).toAbsolutePath();
                    setAside(directory);
                    makePrivate(aside(directory));
                    server.retire(other, aside(directory));
                }
            }
            setAside(data);
            Files.move(
                    unpacked.resolve(STORE), data.resolve(STORE), StandardCopyOption.ATOMIC_MOVE);
            FileTrees.sync(data);
            server.configure();
            if (key != null) {
                keyFile.install(files.paths());
            }
            server.handOver(owned);
            former.remove(server.name());
            report(server, former, restored.inexact());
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

    private StoreRestorer.Restored prepare(Path store, Set<String> former) throws IOException {
        StoreRestorer restorer =
                ServiceLoader.load(StoreRestorer.class)
                        .findFirst()
                        .orElseThrow(() -> new IOException("this program has no metadata server"));
        StoreRestorer.Restored restored;
        try {
            restored =
                    restorer.restore(
                            store, Files.isDirectory(source) ? source : null, former, accept);
        } catch (IOException | RuntimeException e) {
            throw new IOException(source + " cannot be restored: " + e.getMessage(), e);
        }
        for (Path path : FileTrees.list(store)) {
            FileTrees.sync(path);
        }
        return restored;
    }

    private Path aside(Path data) {
        return data.resolve("replaced-" + time);
    }

    /** The database goes first: without its Raft log it would start as that of a single server. */
    private void setAside(Path data) throws IOException {
        for (String name : List.of(STORE, "raft")) {
            if (Files.exists(data.resolve(name))) {
                makePrivate(aside(data));
                Files.move(
                        data.resolve(name),
                        aside(data).resolve(name),
                        StandardCopyOption.ATOMIC_MOVE);
                FileTrees.sync(aside(data));
                FileTrees.sync(data);
            }
        }
        if (Files.exists(aside(data))) {
            System.out.println("the replaced database is in " + aside(data));
        }
    }

    private void report(RestoredHost server, Set<String> others, String inexact) {
        if (!others.isEmpty()) {
            System.out.println(
                    "revoked, and never to be started again: " + String.join(", ", others));
        }
        System.out.printf(
                "%s at %s is restored, as the only metadata server%n",
                server.name(), server.address());
        if (!inexact.isEmpty()) {
            System.out.println("the restore is not exact: " + inexact);
        }
        System.out.println(
                accept && inexact.isEmpty()
                        ? "next: start all nodes and this server; keelfs status then says whether the restore needs more"
                        : "next: start it and all nodes, look at the files, then run keelfs fsck --repair");
    }
}
