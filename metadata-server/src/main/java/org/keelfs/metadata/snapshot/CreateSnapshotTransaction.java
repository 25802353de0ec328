package org.keelfs.metadata.snapshot;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;

/**
 * Records a snapshot. Afterwards, no mount may begin a write in an epoch that predates this record.
 *
 * @param row the snapshot, whose number has already been allocated. An empty name is replaced by
 *     the time in UTC
 */
public record CreateSnapshotTransaction(SnapshotRow row) implements Transaction<SnapshotRow> {
    /** The allowed names, which shells, tar, scp and rsync accept without quoting. */
    private static final String NAMES = "[A-Za-z0-9][A-Za-z0-9._+-]{0,63}";

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuu-MM-dd-HHmmss", Locale.ROOT).withZone(ZoneOffset.UTC);

    /** Throws unless the volume can get a snapshot of this name now. Returns the names in use. */
    static List<String> check(Tables tables, int volume, String name) {
        FsException.require(
                name.isEmpty() || name.matches(NAMES),
                Errno.EINVAL,
                "a snapshot's name has up to 64 letters, digits, '.', '+', '-' and '_', and begins with a letter or digit");
        FsException.require(
                tables.volume(volume) != null && tables.removedVolumes().get(volume) == null,
                Errno.ENOENT,
                "the volume is removed");
        List<SnapshotRow> all =
                tables.snapshots().of(volume).stream().filter(each -> !each.isHidden()).toList();
        List<String> names =
                all.stream().filter(each -> !each.deleting()).map(SnapshotRow::name).toList();
        FsException.require(
                !names.contains(name), Errno.EEXIST, "the snapshot '" + name + "' exists");
        FsException.require(
                names.size() < SnapshotRow.COUNT_MAX,
                Errno.ENOSPC,
                "a volume has up to " + SnapshotRow.COUNT_MAX + " snapshots: delete one");
        FsException.require(
                all.size() < 2 * SnapshotRow.COUNT_MAX,
                Errno.EBUSY,
                "too many snapshots are being deleted: try again later");
        return names;
    }

    @Override
    public SnapshotRow apply(Tables tables) {
        List<String> taken = check(tables, row.volume(), row.name());
        String first =
                row.name().isEmpty()
                        ? TIME.format(Instant.ofEpochMilli(row.createdMs()))
                        : row.name();
        String name = first;
        for (int i = 2; taken.contains(name); i++) {
            name = first + "." + i;
        }
        var named =
                new SnapshotRow(
                        row.volume(),
                        row.number(),
                        name,
                        row.createdMs(),
                        false,
                        row.scheduled(),
                        row.call());
        tables.snapshots().add(named);
        return named;
    }
}
