package org.keelfs.it.cluster;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32C;
import org.keelfs.schema.NodeRow;
import org.keelfs.tables.Family;
import org.keelfs.tables.KeySpace;
import org.keelfs.tables.StoredTables;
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
    /** Reads all tables, and changes nothing. The server must not write meanwhile. */
    public static List<TableDigest> of(Path store) throws RocksDBException {
        return read(
                store,
                (db, handles) -> {
                    var digests = new ArrayList<TableDigest>();
                    for (Family family : Family.values()) {
                        digests.add(of(db, family, handles.get(family.ordinal())));
                    }
                    return digests;
                });
    }

    /** The committed rows of the storage nodes. */
    static List<NodeRow> nodes(Path store) throws RocksDBException {
        return read(store, (db, handles) -> new StoredTables(new ScannedKeys(db, handles)).nodes());
    }

    private interface StoreReader<T> {
        /**
         * @param handles in the order of {@link Family}
         */
        T read(RocksDB db, List<ColumnFamilyHandle> handles) throws RocksDBException;
    }

    private record ScannedKeys(RocksDB db, List<ColumnFamilyHandle> handles) implements KeySpace {
        @Override
        public void scan(Family family, byte[] prefix, byte[] from, Visitor visitor) {
            try (RocksIterator row = db.newIterator(handles.get(family.ordinal()))) {
                row.seek(from);
                while (row.isValid()
                        && Arrays.equals(Arrays.copyOf(row.key(), prefix.length), prefix)
                        && visitor.visit(row.key(), row.value())) {
                    row.next();
                }
            }
        }

        @Override
        public byte[] get(Family family, byte[] key) {
            throw new UnsupportedOperationException("this view only scans");
        }

        @Override
        public void put(Family family, byte[] key, byte[] value) {
            throw new UnsupportedOperationException("this view only scans");
        }

        @Override
        public void delete(Family family, byte[] key) {
            throw new UnsupportedOperationException("this view only scans");
        }
    }

    private static <T> T read(Path store, StoreReader<T> reader) throws RocksDBException {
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
                    return reader.read(db, handles.subList(1, handles.size()));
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
