package org.keelfs.metadata;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.keelfs.backup.BackupFile;
import org.keelfs.base.FileTrees;
import org.keelfs.base.SerialExecutor;
import org.keelfs.config.ConfigFile;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.restore.BackupHolds;
import org.keelfs.metadata.restore.BackupService;
import org.keelfs.metadata.restore.Checkpoints;
import org.keelfs.metadata.store.SortedFiles;
import org.keelfs.rpc.MemberList;
import org.keelfs.security.pki.CertificateAuthority;

/** Wires the backups of a metadata server. */
final class BackupParts {
    private BackupParts() {}

    private static Path checkpoints(MetadataConfig config) {
        return config.dataDir().resolve("backups-in-progress");
    }

    /**
     * Deletes the checkpoints left by an earlier process. The caller must hold the lock on the data
     * directory.
     */
    static void deleteCheckpoints(MetadataConfig config) throws IOException {
        FileTrees.delete(checkpoints(config));
    }

    /** The service of one term. */
    static BackupService service(
            MetadataConfig config,
            ServiceContext context,
            MetadataGroup group,
            BackupHolds holds,
            SerialExecutor serial) {
        ExecutorService threads =
                Executors.newThreadPerTaskExecutor(
                        Thread.ofPlatform().daemon().name("metadata-backup").factory());
        return new BackupService(
                context.log(),
                checkpoints(config),
                new Checkpoints(context, holds, serial::pauseUntil, threads),
                directory -> {
                    // Verify first, because a damaged database cannot be restored, and its backups
                    // would displace the good ones.
                    SortedFiles.verify(directory.resolve(BackupFile.STORE));
                    addFiles(directory, config, group);
                },
                threads);
    }

    private static void addFiles(Path directory, MetadataConfig config, MetadataGroup group)
            throws IOException {
        Files.copy(config.ca(), directory.resolve(BackupFile.AUTHORITY));
        Path authority = config.authority();
        if (!authority.toString().isEmpty() && CertificateAuthority.exists(authority)) {
            Files.copy(authority.resolve("ca.key"), directory.resolve(BackupFile.AUTHORITY_KEY));
        }
        Files.writeString(directory.resolve(BackupFile.SETTINGS), ConfigFile.portable(config));
        MemberList.write(directory.resolve(BackupFile.MEMBERS), group.view().getMembersList());
    }
}
