package org.keelfs.namespace;

import java.util.List;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileSize;
import org.keelfs.model.SectorRun;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * The number of a file's sectors that hold data, as its writer reports it.
 *
 * <p>A file must never show fewer sectors than hold data, because tar(1) skips a file without
 * blocks. Data reaches the nodes before its count reaches the server, so the count in a row is only
 * an estimate unless it is confirmed. Without a confirmation, the server shows every sector that
 * may hold data (docs/design/files.md).
 *
 * @param isConfirmed whether the file has at most this many sectors, and the writer will withdraw
 *     the confirmation before it writes again
 */
public record SectorCount(long sectors, boolean isConfirmed) {
    /** Limits the work of one stat(2). A file with more chunks is shown as if it had no holes. */
    private static final int CHUNKS_MAX = 4_096;

    /** The sectors of a file of this size that has no holes. */
    public static long ofSize(long bytes) {
        return Math.ceilDiv(bytes, SectorRun.SECTOR_BYTES);
    }

    /** The count of a row's sectors that may be shown, which is never too low. */
    public static long shown(NamespaceTables tables, InodeRow row) {
        Attributes file = row.attributes();
        if (!file.isRegular() || row.hasXattrBit(InodeRow.SECTORS_CONFIRMED)) {
            return file.allocatedSectors();
        }
        long all = ofSize(file.size());
        return file.allocatedSectors() >= all ? all : sectorsInChunks(tables, row);
    }

    /** The sectors below the size of a file that lie in its chunks. */
    private static long sectorsInChunks(NamespaceTables tables, InodeRow row) {
        long size = row.attributes().size();
        List<ChunkMapEntry> stored = tables.chunkMapFrom(row.id(), 0, CHUNKS_MAX);
        if (stored.size() == CHUNKS_MAX) {
            return ofSize(size);
        }
        int chunkBytes = Chunks.chunkBytes(tables, row);
        return tables.present(row.id(), stored).stream()
                .filter(entry -> entry.index() < FileSize.chunks(size, chunkBytes))
                .mapToLong(entry -> ofSize(Math.min(chunkBytes, size - entry.index() * chunkBytes)))
                .sum();
    }

    /** Withdraws the confirmation of a file that may get sectors which no writer announces. */
    public static InodeRow withdraw(NamespaceTables tables, InodeRow file) {
        return file.hasXattrBit(InodeRow.SECTORS_CONFIRMED)
                ? InodeEdit.of(file).unconfirmed().putUnseen(tables)
                : file;
    }
}
