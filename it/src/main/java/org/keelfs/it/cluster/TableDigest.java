package org.keelfs.it.cluster;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.keelfs.metadata.tables.Family;
import org.rocksdb.ColumnFamilyDescriptor;
import org.rocksdb.ColumnFamilyHandle;
import org.rocksdb.ColumnFamilyOptions;
import org.rocksdb.DBOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;

/**
 * Summary of all rows in one table of a metadata server.
 *
 * @param checksum of all keys and values
 */
public record TableDigest(Family family, long rows, long checksum) {
    /** Reads all tables without changing them. The server must not write during the call. */
    public static List<TableDigest> of(Path store) throws RocksDBException {
        RocksDB.loadLibrary();
        var handles = new ArrayList<ColumnFamilyHandle>();
        try (var options = new DBOptions();
                var familyOptions = new ColumnFamilyOptions()) {
            // The default family has no rows, only what each server notes about its own log.
            var families = new ArrayList<ColumnFamilyDescriptor>();
            families.add(new ColumnFamilyDescriptor(RocksDB.DEFAULT_COLUMN_FAMILY, familyOptions));
            for (Family family : Family.values()) {
                families.add(new ColumnFamilyDescriptor(family.columnFamilyName(), familyOptions));
            }
            try (var db = RocksDB.openReadOnly(options, store.toString(), families, handles)) {
                try {
                    var digests = new ArrayList<TableDigest>();
                    for (Family family : Family.values()) {
                        digests.add(of(db, family, handles.get(1 + family.ordinal())));
                    }
                    return digests;
                } finally {
                    handles.forEach(ColumnFamilyHandle::close);
                }
            }
        }
    }

    private static TableDigest of(RocksDB db, Family family, ColumnFamilyHandle handle)
            throws RocksDBException {
        var checksum = new CRC32C();
        long rows = 0;
        try (RocksIterator row = db.newIterator(handle)) {
            for (row.seekToFirst(); row.isValid(); row.next()) {
                for (byte[] bytes : List.of(row.key(), row.value())) {
                    checksum.update(ByteBuffer.allocate(Integer.BYTES).putInt(bytes.length).flip());
                    checksum.update(bytes);
                }
                rows++;
            }
            row.status();
        }
        return new TableDigest(family, rows, checksum.getValue());
    }
}
