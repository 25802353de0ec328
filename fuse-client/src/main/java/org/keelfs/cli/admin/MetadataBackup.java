package org.keelfs.cli.admin;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.backup.BackupFile;
import org.keelfs.base.FileTrees;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.DataDirectory;
import org.keelfs.cli.host.ThisHost;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.report.Units;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.BackupProto.BackupHoldRequest;
import org.keelfs.wire.proto.MetadataProto.BackupReply;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The command {@code keelfs metadata backup}. It downloads a consistent copy of the metadata from
 * the leader, verifies it, and then confirms it, so that the cluster retains the chunks that the
 * backup refers to.
 */
@Command(
        name = "backup",
        description = {
            "Writes a consistent, compressed copy of all metadata, while the cluster runs.",
            "The file is encrypted with the backup key, because it contains the cluster's CA key.",
            "It contains neither file contents nor volume passwords.",
            "The cluster retains the chunks of the newest backups, so these restore exactly."
        })
final class MetadataBackup implements Callable<Integer> {
    /** A failover aborts a backup, which then starts over on the next leader. */
    private static final int ATTEMPTS = 3;

    private static final String UNFINISHED = ".keelfs-backup-";

    /** An unfinished file that has not grown for this long was left by a killed command. */
    private static final Duration ABANDONED = Duration.ofHours(1);

    @Mixin AdminOptions admin = new AdminOptions();
    @Mixin BackupKeyOption key = new BackupKeyOption();

    @Option(
            names = "--verify",
            description =
                    "Writes nothing: checks that FILE is intact and that the backup key"
                            + " decrypts it. Needs no cluster.")
    boolean verifies;

    @Option(names = "--unencrypted", description = "With --verify: " + BackupKeyOption.UNENCRYPTED)
    boolean unencrypted;

    @Parameters(
            arity = "0..1",
            paramLabel = "FILE|DIRECTORY",
            description = "A new file. In a directory, the file gets a timestamped name.")
    Path target = Path.of("");

    @Option(
            names = "--keep",
            paramLabel = "N",
            description = "Then deletes all but the last N backups of this cluster in DIRECTORY.")
    @Nullable Integer keep;

    @Option(
            names = "--nightly",
            description =
                    "For timers: backups made by all hosts within two hours capture the"
                            + " same state, and a failed or missing backup raises an alert.")
    boolean nightly;

    @Option(
            names = "--release",
            description =
                    "Writes nothing: frees the space that backups hold. They do not restore exactly any more.")
    boolean releases;

    @Mixin final JsonOption json = new JsonOption();

    /**
     * The result, for JSON output.
     *
     * @param exact whether the cluster retains the backup's chunks; null after --verify
     */
    record Written(String file, long bytes, boolean encrypted, @Nullable Boolean exact) {}

    @Override
    public Integer call() throws Exception {
        boolean hasTarget = !target.toString().isEmpty();
        if (releases
                ? hasTarget || verifies || nightly || json.isSet() || keep != null
                : !hasTarget) {
            throw new CliException(
                    ExitCode.USAGE,
                    releases
                            ? "--release takes no file, and no option of a backup"
                            : verifies
                                    ? "name the backup file to verify"
                                    : "name a new file, or a directory");
        }
        if (releases) {
            try (var server = admin.connect()) {
                var _ =
                        server.call(
                                Rpcs.BACKUP_HOLD,
                                BackupHoldRequest.newBuilder().setRelease(true).build());
            }
            System.err.println(
                    "no backup restores exactly now, and their space comes back: make a new backup");
            return ExitCode.OK;
        }
        try {
            return verifyOrWrite();
        } catch (Exception e) {
            if (nightly && !verifies) {
                tellFailure(e);
            }
            throw e;
        }
    }

    /**
     * Reports a failed backup to the server. If this report is lost, the server reports the backup
     * as overdue.
     */
    private void tellFailure(Exception failure) {
        String why =
                failure instanceof FileSystemException ? failure.toString() : failure.getMessage();
        try (var server = admin.connect()) {
            var _ =
                    server.call(
                            Rpcs.BACKUP_HOLD,
                            BackupHoldRequest.newBuilder()
                                    .setFail("%.300s (on %.90s)".formatted(why, ThisHost.name()))
                                    .build());
        } catch (Exception e) {
            failure.addSuppressed(e);
        }
    }

    private int verifyOrWrite() throws Exception {
        boolean intoDirectory = Files.isDirectory(target);
        if (verifies ? intoDirectory || keep != null : key.given != null || unencrypted) {
            throw new CliException(
                    ExitCode.USAGE,
                    verifies
                            ? "--verify takes one file: no directory, and no --keep"
                            : (unencrypted ? "--unencrypted" : "--key-file") + " needs --verify");
        }
        if (verifies) {
            var _ = key.verify(target, admin.paths(), unencrypted || key.isAbsent(admin.paths()));
            return report(target, null);
        }
        if (keep != null && (keep < 1 || !intoDirectory)) {
            throw new CliException(
                    ExitCode.USAGE, "--keep needs a number from 1, and a directory that exists");
        }
        // The prefix identifies the cluster, so that a new cluster on this host does not rotate
        // out the backups of the old one.
        var authority = TlsIdentity.readCertificate(admin.load().ca());
        String prefix = "keelfs-" + PeerIdentity.fingerprintOf(authority).substring(0, 8) + "-";
        Path file =
                intoDirectory ? target.resolve(prefix + DataDirectory.now() + ".backup") : target;
        String inexact = write(file);
        if (!inexact.isEmpty()) {
            System.err.println(
                    "warning: this backup will not restore exactly: " + Printable.of(inexact));
        }
        if (keep != null) {
            deleteOld(file, prefix, keep);
        }
        return report(file, inexact.isEmpty());
    }

    private int report(Path file, @Nullable Boolean exact) throws IOException {
        String keyId = BackupFile.keyId(file);
        if (keyId == null) {
            System.err.println(
                    "warning: this backup is not encrypted, and anybody could have changed it; see keelfs metadata backup-key");
        }
        if (json.isSet()) {
            JsonOutput.print(new Written(file.toString(), Files.size(file), keyId != null, exact));
        } else {
            System.out.printf(
                    "%s: %s%s%s%n",
                    file,
                    Units.bytes(Files.size(file)),
                    keyId == null ? "" : ", backup key " + keyId,
                    verifies ? ", intact" : "");
        }
        return ExitCode.OK;
    }

    /**
     * Writes a backup, which gets its final name only when it is complete and durable. Returns the
     * reason why it will not restore exactly, or an empty string.
     */
    private String write(Path file) throws Exception {
        Path directory = file.toAbsolutePath().resolveSibling("");
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            throw new FileAlreadyExistsException(file.toString());
        }
        if (!Files.isDirectory(directory)) {
            throw new CliException(ExitCode.NOT_FOUND, "no such directory: " + directory);
        }
        Path unfinished = Files.createTempFile(directory, UNFINISHED, ""); // With mode 0600.
        unfinished.toFile().deleteOnExit(); // For Ctrl-C.
        try (var server = admin.connect()) {
            BackupReply last = fetch(server, unfinished);
            for (int attempt = 1; !last.getLast(); attempt++) {
                if (attempt == ATTEMPTS) {
                    throw new CliException(
                            ExitCode.UNREACHABLE,
                            "the connection to the metadata server broke " + ATTEMPTS + " times");
                }
                last = fetch(server, unfinished);
            }
            FileTrees.sync(unfinished);
            BackupFile.verify(unfinished);
            Files.move(unfinished, file);
            FileTrees.sync(directory);
            if (nightly) {
                System.err.println(
                        "the backup has the state of "
                                + Instant.ofEpochMilli(last.getHold().getCreatedMs()));
            }
            return server.call(
                            Rpcs.BACKUP_HOLD,
                            BackupHoldRequest.newBuilder()
                                    .setConfirm(last.getHold())
                                    .setNightly(nightly)
                                    .build())
                    .getInexact();
        } finally {
            Files.deleteIfExists(unfinished);
        }
    }

    /**
     * Downloads the backup, and returns the final reply. That reply may say that the server has
     * lost the backup, for example in a failover.
     */
    private BackupReply fetch(AdminConnection server, Path file)
            throws IOException, InterruptedException {
        var line = new TerminalLine();
        long offset = 0;
        try (OutputStream out = Files.newOutputStream(file)) {
            BackupReply reply;
            do {
                reply = server.backup(offset, nightly);
                reply.getPiece().writeTo(out);
                offset += reply.getPiece().size();
                line.show(reply.getPackedBytes(), reply.getTotalBytes(), Units.bytes(offset));
            } while (!reply.getLast() && !reply.getUnknown());
            return reply;
        } finally {
            line.show("");
        }
    }

    /**
     * Deletes old backups and abandoned unfinished files. The new backup is always kept, even if
     * the clock was set back.
     */
    private void deleteOld(Path fresh, String prefix, int count) throws IOException {
        List<Path> files;
        try (Stream<Path> all = Files.list(target)) {
            files =
                    all.filter(file -> !file.equals(fresh))
                            .sorted(Comparator.reverseOrder())
                            .toList();
        }
        var backup = Pattern.compile(prefix + "[0-9]{8}T[0-9.]{10}Z\\.(backup|zip)");
        Instant abandoned = Instant.now().minus(ABANDONED);
        int kept = 1;
        for (Path file : files) {
            String name = String.valueOf(file.getFileName());
            boolean old =
                    name.startsWith(UNFINISHED)
                            ? Files.getLastModifiedTime(file).toInstant().isBefore(abandoned)
                            : backup.matcher(name).matches() && ++kept > count;
            if (old) {
                Files.deleteIfExists(file);
            }
        }
    }
}
