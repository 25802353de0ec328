package org.keelfs.metadata.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.metadata.log.replicated.Applier;
import org.keelfs.metadata.tables.Family;
import org.keelfs.metadata.tables.KeySpace;
import org.keelfs.metadata.tables.Overlay;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.Tables;
import org.keelfs.schema.proto.Rows.RowChange;
import org.rocksdb.AbstractImmutableNativeReference;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.Cache;
import org.rocksdb.Checkpoint;
import org.rocksdb.ColumnFamilyDescriptor;
import org.rocksdb.ColumnFamilyHandle;
import org.rocksdb.ColumnFamilyOptions;
import org.rocksdb.CompressionType;
import org.rocksdb.DBOptions;
import org.rocksdb.IndexType;
import org.rocksdb.InfoLogLevel;
import org.rocksdb.LRUCache;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Slice;
import org.rocksdb.Snapshot;
import org.rocksdb.Status.Code;
import org.rocksdb.WALRecoveryMode;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteBufferManager;
import org.rocksdb.WriteOptions;

/**
 * Stores the metadata server's tables in RocksDB. Each table is a column family, and all share one
 * write-ahead log, which serves as the local metadata log. Each change is written as one atomic
 * record, and becomes durable with a later {@link #sync}.
 *
 * <p>Reads are safe from any thread. One thread at a time calls {@link #change}. The owner makes
 * sure that no call is running when it closes the store.
 */
public final class RocksStore implements Applier.Target, AutoCloseable {
    /* Why a power cut loses a suffix and never a record in the middle: all families share one log,
     * and one WriteBatch is one record. Recovery stops at the first incomplete record
     * (kPointInTimeRecovery). Pages of an unsynced log reach the disk in any order, so complete
     * records may follow a torn one; they must not count. A sorted file cannot be newer than the
     * log: with several families RocksDB syncs the closed logs before it installs such a file.
     *
     * Why damage is not taken for a torn record (decision 0066): recovery stops at both. So every
     * record stores the number of records so far, in the default family, and a file beside the log
     * has the number of synced records. With fewer records than that, the store refuses to open.
     * This is checked before anything is opened for writing, because that would delete the log.
     */

    static {
        RocksDB.loadLibrary();
    }

    /**
     * Limit on open SST files. Each needs a file descriptor, and its index and filter are in the
     * block cache anyway.
     */
    private static final int OPEN_FILES_MAX = 512;

    /**
     * Keeps RocksDB's own info logs of the last two starts. Each start opens the database twice.
     */
    private static final int KEEP_LOG_FILES = 4;

    /**
     * Gives the block cache four shards. By default a small cache has shards of half a MiB, where
     * one block of that size evicts all others. Indexes and filters are partitioned for the same
     * reason.
     */
    private static final int CACHE_SHARD_BITS = 2;

    /**
     * Memtable size of the queue tables: about 10,000 rows, which a search can skip in a
     * millisecond.
     */
    private static final long QUEUE_BUFFER_BYTES = 512 << 10;

    private static final long ARENA_BLOCK_BYTES = 64 << 10;
    private static final int QUEUE_BUFFERS_MAX = 32;
    private static final int QUEUE_FILES_MAX = 200;

    /** Key in the default family. Its value is the number of records up to this one. */
    private static final byte[] RECORDS = {'r'};

    private static final WALRecoveryMode RECOVERY = WALRecoveryMode.PointInTimeRecovery;

    private final List<AbstractImmutableNativeReference> owned = new ArrayList<>();
    private final List<ColumnFamilyHandle> handles = new ArrayList<>();
    private final RocksDB db;
    private final Path home;
    private final WriteOptions unsynced;
    private final KeySpace committed;
    private final Tables tables;
    private final SyncedRecords synced;

    /** Number of records in the log. Written by the thread that changes the tables. */
    private volatile long records;

    private RocksStore(Path directory, StoreBudget budget) {
        home = directory;
        DBOptions options = options(budget);
        ColumnFamilyOptions familyOptions = familyOptions(budget);
        List<ColumnFamilyDescriptor> descriptors = new ArrayList<>();
        descriptors.add(new ColumnFamilyDescriptor(RocksDB.DEFAULT_COLUMN_FAMILY, familyOptions));
        for (Family family : Family.values()) {
            boolean queue = family == Family.GARBAGE || family == Family.REMOVAL;
            descriptors.add(
                    new ColumnFamilyDescriptor(
                            family.columnFamilyName(),
                            queue ? queueOptions(familyOptions) : familyOptions));
        }
        try {
            StoreFormat.check(directory);
            checkHistory(directory);
            StoreFormat.beforeOpening(directory);
            db = RocksDB.open(options, directory.toString(), descriptors, handles);
        } catch (RocksDBException e) {
            closeOwned();
            boolean damaged = e.getStatus() != null && e.getStatus().getCode() == Code.Corruption;
            throw damaged
                    ? new StoreException(damaged(directory, String.valueOf(e.getMessage())))
                    : new StoreException("cannot open the metadata store in " + directory, e);
        } catch (IOException e) {
            closeOwned();
            throw new StoreException("cannot open the metadata store in " + directory, e);
        } catch (StoreException e) {
            closeOwned();
            throw e;
        }
        try {
            records = records(db);
            synced = new SyncedRecords(directory);
            // Opening the database has flushed the log's content to synced files.
            synced.onSynced(records);
        } catch (RocksDBException | IOException e) {
            closeAll();
            throw new StoreException("cannot open the metadata store in " + directory, e);
        }
        unsynced = own(new WriteOptions().setSync(false));
        committed = new View(own(new ReadOptions()));
        tables = new StoredTables(committed);
    }

    /** Whether the directory has a database. */
    public static boolean exists(Path directory) {
        return StoreFormat.hasDatabase(directory);
    }

    /** Throws a {@link StoreException} for a database of another format. Changes nothing. */
    public static void checkFormat(Path directory) throws IOException {
        StoreFormat.check(directory);
    }

    /** Opens or creates the store. A {@link StoreException} says why it failed. */
    public static RocksStore open(Path directory, StoreBudget budget) {
        return new RocksStore(directory, budget);
    }

    /** Refuses a log that has fewer records than are known to have been synced. Changes nothing. */
    private static void checkHistory(Path directory) throws RocksDBException {
        long before;
        try {
            before = SyncedRecords.in(directory);
        } catch (IOException e) {
            throw new StoreException("cannot open the metadata store in " + directory, e);
        }
        if (before == 0) {
            return;
        }
        // Open only the default family, because the rows of the others would be loaded into memory
        // a second time.
        var found = new ArrayList<ColumnFamilyHandle>();
        try (var options = new DBOptions().setWalRecoveryMode(RECOVERY);
                var family = new ColumnFamilyOptions();
                var store =
                        RocksDB.openReadOnly(
                                options,
                                directory.toString(),
                                List.of(
                                        new ColumnFamilyDescriptor(
                                                RocksDB.DEFAULT_COLUMN_FAMILY, family)),
                                found)) {
            long left = records(store);
            found.forEach(ColumnFamilyHandle::close);
            if (left < before) {
                throw new StoreException(
                        damaged(
                                directory,
                                Plural.of(before, "record was", "records were")
                                        + " synced to disk, but only "
                                        + Plural.of(left, "is", "are")
                                        + " left"));
            }
        }
    }

    private static String damaged(Path directory, String how) {
        return "the metadata log in "
                + directory
                + " is damaged before its end ("
                + how
                + "): the server does not start, and nothing was changed. Keep this directory, look"
                + " at the disk, and run `keelfs metadata restore` with a backup";
    }

    private static long records(RocksDB db) throws RocksDBException {
        byte[] count = db.get(RECORDS);
        return count == null ? 0 : ByteBuffer.wrap(count).getLong();
    }

    private <R extends AbstractImmutableNativeReference> R own(R reference) {
        owned.add(reference);
        return reference;
    }

    private DBOptions options(StoreBudget budget) {
        Cache cache = own(new LRUCache(1 << 16));
        return own(
                new DBOptions()
                        .setCreateIfMissing(true)
                        .setCreateMissingColumnFamilies(true)
                        .setWalRecoveryMode(RECOVERY)
                        .setWriteBufferManager(
                                own(new WriteBufferManager(budget.memtableBytes(), cache)))
                        .setMaxTotalWalSize(budget.walBytes())
                        .setMaxOpenFiles(OPEN_FILES_MAX)
                        .setMaxBackgroundJobs(2)
                        .setStatsDumpPeriodSec(0)
                        .setInfoLogLevel(InfoLogLevel.WARN_LEVEL)
                        .setMaxLogFileSize(1 << 20)
                        .setKeepLogFileNum(KEEP_LOG_FILES));
    }

    private ColumnFamilyOptions familyOptions(StoreBudget budget) {
        Cache blocks = own(new LRUCache(budget.blockCacheBytes(), CACHE_SHARD_BITS));
        BlockBasedTableConfig format =
                new BlockBasedTableConfig()
                        .setBlockCache(blocks)
                        .setCacheIndexAndFilterBlocks(true)
                        .setIndexType(IndexType.kTwoLevelIndexSearch)
                        .setPartitionFilters(true)
                        .setPinTopLevelIndexAndFilter(true)
                        .setFilterPolicy(own(new BloomFilter(10)))
                        .setFormatVersion(5);
        return own(
                new ColumnFamilyOptions()
                        .setTableFormatConfig(format)
                        .setWriteBufferSize(budget.memtableBytes() / 2)
                        // Each memtable takes a whole block at once. Blocks of the default
                        // size would use up the budget, and each write would start a flush.
                        .setArenaBlockSize(ARENA_BLOCK_BYTES)
                        .setMaxWriteBufferNumber(3)
                        // Without a filter each read of a settled or absent row searches the
                        // memtable.
                        .setMemtablePrefixBloomSizeRatio(0.02)
                        .setMemtableWholeKeyFiltering(true)
                        .setCompressionType(CompressionType.LZ4_COMPRESSION)
                        // Keep the first level small. Each flush contains some old keys, such as a
                        // directory's, so compacting a few small files rewrites that whole level,
                        // by default 256 MiB.
                        .setMaxBytesForLevelBase(budget.memtableBytes())
                        .setTargetFileSizeBase(budget.memtableBytes() / 2)
                        .setTargetFileSizeMultiplier(2)
                        .setLevelCompactionDynamicLevelBytes(true));
    }

    /**
     * Returns the options for queue-like tables, whose rows are soon deleted and which are
     * constantly scanned from the start. A scan has to skip each deleted row until RocksDB has
     * compacted it away, so these tables are compacted early.
     */
    private ColumnFamilyOptions queueOptions(ColumnFamilyOptions others) {
        return own(
                new ColumnFamilyOptions(others)
                        .setWriteBufferSize(QUEUE_BUFFER_BYTES)
                        .setMaxWriteBufferNumber(QUEUE_BUFFERS_MAX)
                        .setLevel0FileNumCompactionTrigger(1)
                        // A compaction of another table may be in the way. Commands must not wait
                        // for that.
                        .setLevel0SlowdownWritesTrigger(QUEUE_FILES_MAX)
                        .setLevel0StopWritesTrigger(2 * QUEUE_FILES_MAX));
    }

    /**
     * Returns a read-only view in which each call sees the latest committed state. Attempts to
     * change it throw.
     */
    Tables tables() {
        return tables;
    }

    /** Returns a read-only view of the latest committed state, as raw keys and values. */
    public KeySpace keys() {
        return committed;
    }

    /** Reads one consistent state of the tables. */
    public <T extends @Nullable Object> T read(Function<Tables, T> reader) {
        Snapshot snapshot = db.getSnapshot();
        try (ReadOptions options = new ReadOptions().setSnapshot(snapshot)) {
            return reader.apply(new StoredTables(new View(options)));
        } finally {
            db.releaseSnapshot(snapshot);
        }
    }

    /**
     * Changes the tables and writes the changes as one record to the log, without a sync. Writes
     * nothing when the change throws.
     */
    public <T> T change(Function<Tables, T> change) {
        Overlay overlay = new Overlay(committed);
        T result = StoredTables.applyRecord(overlay, change);
        try (WriteBatch batch = new WriteBatch()) {
            overlay.forEach(
                    (Family family, byte[] key, byte @Nullable [] value) ->
                            add(batch, family, key, value));
            if (batch.count() > 0) {
                write(batch, records + 1);
            }
        } catch (RocksDBException e) {
            throw new StoreException("cannot write to the metadata log", e);
        }
        return result;
    }

    private void add(WriteBatch batch, Family family, byte[] key, byte @Nullable [] value)
            throws RocksDBException {
        if (value != null && StoredTables.isFormatKey(family, key)) {
            raiseFormat(StoredTables.formatIn(value));
        }
        if (value == null) {
            batch.delete(handle(family), key);
        } else {
            batch.put(handle(family), key, value);
        }
    }

    /**
     * Writes the format file before the rows, so that an older release never opens them. The number
     * comes from the row, because the log may be that of an earlier release.
     */
    private void raiseFormat(int format) {
        try {
            StoreFormat.write(home, Math.max(MetadataFormat.PREVIOUS, format));
        } catch (IOException e) {
            throw new StoreException("cannot write to the metadata store", e);
        }
    }

    @Override
    public void write(List<RowChange> rows, long position) {
        Family[] families = Family.values();
        try (WriteBatch batch = new WriteBatch()) {
            for (RowChange row : rows) {
                byte[] value = row.hasValue() ? row.getValue().toByteArray() : null;
                add(batch, families[row.getFamily()], row.getKey().toByteArray(), value);
            }
            write(batch, position);
        } catch (RocksDBException e) {
            throw new StoreException("cannot write to the metadata store", e);
        }
    }

    private void write(WriteBatch batch, long count) throws RocksDBException {
        batch.put(RECORDS, ByteBuffer.allocate(Long.BYTES).putLong(count).array());
        db.write(unsynced, batch);
        records = count;
    }

    /**
     * Returns the number of records written so far, across restarts. Only a power cut can decrease
     * it.
     */
    @Override
    public long position() {
        return records;
    }

    /**
     * Makes a consistent copy that {@link #open} accepts. Its SST files are hard links. Changes may
     * continue during the call.
     *
     * @param directory does not exist yet; its parent does
     */
    public void checkpoint(Path directory) throws IOException {
        try (Checkpoint checkpoint = Checkpoint.create(db)) {
            checkpoint.createCheckpoint(directory.toString());
        } catch (RocksDBException e) {
            throw new IOException("cannot copy the metadata store: " + e.getMessage(), e);
        }
        StoreFormat.write(directory, MetadataFormat.of(tables));
    }

    /**
     * Reads all SST files and verifies their checksums. A {@link StoreException} names a damaged
     * one.
     */
    public void verifyChecksums() {
        try {
            db.verifyChecksum();
        } catch (RocksDBException e) {
            throw new StoreException("the metadata store is damaged", e);
        }
    }

    /** Syncs everything that was written before this call. */
    public void sync() {
        long written = records;
        try {
            db.syncWal();
            synced.onSynced(written);
        } catch (RocksDBException | IOException e) {
            throw new StoreException("cannot sync the metadata log", e);
        }
    }

    @Override
    public void close() {
        try {
            synced.close();
        } catch (IOException e) {
            throw new StoreException("cannot close the metadata store", e);
        } finally {
            closeAll();
        }
    }

    private void closeAll() {
        handles.forEach(ColumnFamilyHandle::close);
        db.close();
        closeOwned();
    }

    private void closeOwned() {
        for (AbstractImmutableNativeReference reference : owned.reversed()) {
            reference.close();
        }
    }

    /** The first handle is the default family, which has only {@link #RECORDS}. */
    private ColumnFamilyHandle handle(Family family) {
        return handles.get(family.ordinal() + 1);
    }

    private static IllegalStateException readOnly() {
        return new IllegalStateException("tables change only inside a command");
    }

    /** The database as these options see it. */
    private final class View implements KeySpace {
        private final ReadOptions options;

        View(ReadOptions options) {
            this.options = options;
        }

        @Override
        public byte @Nullable [] get(Family family, byte[] key) {
            try {
                return db.get(handle(family), options, key);
            } catch (RocksDBException e) {
                throw new StoreException("cannot read the metadata store", e);
            }
        }

        @Override
        public void scan(Family family, byte[] prefix, byte[] from, Visitor visitor) {
            try (Slice bound = prefix.length == 0 ? null : new Slice(end(prefix));
                    ReadOptions bounded = new ReadOptions(options)) {
                if (bound != null) {
                    bounded.setIterateUpperBound(bound);
                }
                // Full scans of chunks bypass the cache, because they would evict the rows that
                // applications use.
                bounded.setFillCache(
                        family != Family.NODE_SET && (bound != null || family != Family.CHUNK));
                try (RocksIterator at = db.newIterator(handle(family), bounded)) {
                    at.seek(from);
                    while (at.isValid() && visitor.visit(at.key(), at.value())) {
                        at.next();
                    }
                    at.status();
                }
            } catch (RocksDBException e) {
                throw new StoreException("cannot read the metadata store", e);
            }
        }

        @Override
        public void put(Family family, byte[] key, byte[] value) {
            throw readOnly();
        }

        @Override
        public void delete(Family family, byte[] key) {
            throw readOnly();
        }
    }

    /**
     * Returns the first key after all keys with this prefix. It exists because no id consists only
     * of one bits.
     */
    private static byte[] end(byte[] prefix) {
        byte[] end = prefix.clone();
        for (int i = end.length - 1; i >= 0; i--) {
            if (++end[i] != 0) {
                return end;
            }
        }
        throw new IllegalArgumentException("a prefix of ones alone");
    }
}
