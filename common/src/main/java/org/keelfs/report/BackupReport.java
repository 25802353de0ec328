package org.keelfs.report;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.base.Printable;
import org.keelfs.wire.proto.BackupProto.BackupStatus;
import org.keelfs.wire.proto.BackupProto.PendingRestore;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * The state of the metadata backups. The names of the fields are part of the JSON output.
 *
 * @param ageSeconds age of the last stored backup, or null if none is known
 * @param held number of backups that keep their chunks from being deleted
 * @param heldBytes approximate size of the deleted or changed data that is retained for them, not
 *     counting replicas
 * @param summary one line
 */
public record BackupReport(@Nullable Double ageSeconds, int held, long heldBytes, String summary) {
    public static BackupReport of(StatusReply status) {
        BackupStatus backups = status.getBackups();
        String held =
                backups.getHolds() == 0
                        ? "none holds its chunks"
                        : Plural.of(backups.getHolds(), "backup holds ", "backups hold ")
                                + Units.bytes(backups.getHeldBytes());
        return new BackupReport(
                backups.hasAgeMs() ? Double.valueOf(backups.getAgeMs() / 1e3) : null,
                backups.getHolds(),
                backups.getHeldBytes(),
                backups.hasAgeMs()
                        ? "last backup %s ago; %s".formatted(age(backups), held)
                        : "no backup of the metadata is known");
    }

    private static String age(BackupStatus backups) {
        return Units.time(Duration.ofMillis(backups.getAgeMs()));
    }

    static List<Concern> problems(BackupStatus backups) {
        List<Concern> all = new ArrayList<>();
        if (!backups.getFailure().isEmpty()) {
            all.add(concern("failed", "the nightly backup of " + backups.getFailure()));
        }
        if (backups.getOverdue()) {
            all.add(
                    concern(
                            "overdue",
                            "the last backup is %s old: see systemctl status keelfs-backup"
                                    .formatted(age(backups))));
        }
        if (!backups.getInexact().isEmpty()) {
            all.add(
                    concern(
                            "inexact",
                            "the last backup does not restore exactly (%s): make a new one"
                                    .formatted(backups.getInexact())));
        }
        if (backups.getReleasedForSpace()) {
            all.add(
                    concern(
                            "released",
                            "backups have released their chunks for lack of space: free space, and make a new backup"));
        }
        return all;
    }

    private static Concern concern(String key, String text) {
        return new Concern("backup:" + key, Printable.of(text), Duration.ZERO);
    }

    /** The next step of a pending restore. */
    static String nextStep(BackupStatus backups) {
        PendingRestore restore = backups.getRestore();
        if (!restore.hasObstacle()) {
            return restore.getAccept()
                    ? "start all nodes, and wait for the search of the chunks"
                    : "start all nodes, then run keelfs fsck --repair";
        }
        if (!restore.getObstacle().isEmpty()) {
            return restore.getObstacle();
        }
        return restore.getAccept()
                ? "the restore is exact, and is being accepted"
                : "the restore is exact; accept it with keelfs fsck --repair";
    }
}
