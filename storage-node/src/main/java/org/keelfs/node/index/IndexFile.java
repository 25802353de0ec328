package org.keelfs.node.index;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.function.ObjLongConsumer;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.CompressionType;
import org.rocksdb.FlushOptions;
import org.rocksdb.IndexType;
import org.rocksdb.InfoLogLevel;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;

/**
 * The on-disk part of the index, in RocksDB. It holds each {@link ChunkEntry} by chunk id, the
 * pages of {@link PagedRuns}, and the log position from which recovery continues. RocksDB's
 * write-ahead log is disabled, because the sector log serves as one. Memtables reach the disk in
 * write order and the checkpoint is written last, so a checkpoint is never on disk without its
 * entries. Thread-safe.
 */
final class IndexFile implements AutoCloseable {
    /** Memtable size, which holds the changes between two flushes: a few thousand entries. */
    private static final long WRITE_BUFFER_BYTES = 4 << 20;

    private static final int BLOOM_BITS = 10;
    private static final int OPEN_FILES_MAX = 64;
    private static final int CACHE_SHARD_BITS = 2;
    private static final byte[] CHECKPOINT_KEY = {'m', 'c'};
    private static final byte[] FLOOR_KEY = {'m', 'f'};
    private static final byte CHUNK_PREFIX = 'c';
    private static final byte PAGE_PREFIX = 'p';

    private final LRUCache cache;
    private final BloomFilter bloom;
    private final Options options;
    private final WriteOptions noLog;
    private final RocksDB db;

    static {
        RocksDB.loadLibrary();
    }

    IndexFile(Path directory, long cacheBytes) throws IOException {
        cache = new LRUCache(cacheBytes, CACHE_SHARD_BITS);
        bloom = new BloomFilter(BLOOM_BITS);
        var table = new BlockBasedTableConfig();
        table.setBlockCache(cache);
        table.setFilterPolicy(bloom);
        table.setCacheIndexAndFilterBlocks(true);
        // Partition the filters, because a whole filter may not fit into a cache shard, and each
        // lookup would then read it again.
        table.setIndexType(IndexType.kTwoLevelIndexSearch);
        table.setPartitionFilters(true);
        options = new Options();
        options.setCreateIfMissing(true);
        options.setTableFormatConfig(table);
        options.setWriteBufferSize(WRITE_BUFFER_BYTES);
        options.setMaxWriteBufferNumber(2);
        options.setMaxBackgroundJobs(2);
        options.setMaxOpenFiles(OPEN_FILES_MAX);
        options.setCompressionType(CompressionType.LZ4_COMPRESSION);
        options.setInfoLogLevel(InfoLogLevel.WARN_LEVEL);
        options.setKeepLogFileNum(2);
        noLog = new WriteOptions();
        noLog.setDisableWAL(true);
        try {
            db = RocksDB.open(options, directory.toString());
        } catch (RocksDBException e) {
            closeOptions();
            throw new IOException("index " + directory + " cannot be opened: " + e.getMessage(), e);
        }
    }

    @Nullable ChunkEntry load(long chunk) {
        try {
            byte[] bytes = db.get(key(chunk));
            return bytes == null ? null : ChunkEntry.decode(this, chunk, bytes);
        } catch (RocksDBException e) {
            throw failed(e);
        }
    }

    /** Loads a page, which must exist according to the chunk's entry. */
    RunMap loadPage(long chunk, long epoch, int page) {
        try {
            byte[] bytes = db.get(pageKey(chunk, epoch, page));
            Invariant.check(bytes != null, "the index has page %d of chunk %d", page, chunk);
            return RunMap.decode(ByteBuffer.wrap(bytes));
        } catch (RocksDBException e) {
            throw failed(e);
        }
    }

    /** A change to an entry or a page. The value is null for a deletion. */
    record EntryUpdate(byte[] key, byte @Nullable [] value) {
        EntryUpdate(long chunk, byte @Nullable [] entry) {
            this(IndexFile.key(chunk), entry);
        }

        static EntryUpdate ofPage(long chunk, long epoch, int page, @Nullable RunMap runs) {
            return new EntryUpdate(
                    pageKey(chunk, epoch, page),
                    runs == null
                            ? null
                            : runs.encode(ByteBuffer.allocate(runs.encodedBytes())).array());
        }
    }

    void write(List<EntryUpdate> changes) {
        try (var batch = new WriteBatch()) {
            for (var change : changes) {
                byte[] entry = change.value();
                if (entry == null) {
                    batch.delete(change.key());
                } else {
                    batch.put(change.key(), entry);
                }
            }
            db.write(noLog, batch);
        } catch (RocksDBException e) {
            throw failed(e);
        }
    }

    /** Writes the checkpoint after all earlier changes, and makes everything durable. */
    void checkpoint(long position, long floor) {
        try (var flush = new FlushOptions().setWaitForFlush(true)) {
            db.put(noLog, FLOOR_KEY, ByteBuffer.allocate(8).putLong(floor).array());
            db.put(noLog, CHECKPOINT_KEY, ByteBuffer.allocate(8).putLong(position).array());
            db.flush(flush);
        } catch (RocksDBException e) {
            throw failed(e);
        }
    }

    long checkpointPosition() {
        return number(CHECKPOINT_KEY);
    }

    long floor() {
        return number(FLOOR_KEY);
    }

    private long number(byte[] key) {
        try {
            byte[] bytes = db.get(key);
            return bytes == null ? 0 : ByteBuffer.wrap(bytes).getLong();
        } catch (RocksDBException e) {
            throw failed(e);
        }
    }

    /** All entries with their chunks, ascending. */
    void forEach(ObjLongConsumer<byte[]> action) {
        try (var entries = db.newIterator()) {
            for (entries.seek(new byte[] {CHUNK_PREFIX}); entries.isValid(); entries.next()) {
                byte[] key = entries.key();
                if (key[0] != CHUNK_PREFIX) {
                    break;
                }
                action.accept(entries.value(), ByteBuffer.wrap(key, 1, 8).getLong());
            }
            entries.status();
        } catch (RocksDBException e) {
            throw failed(e);
        }
    }

    /** Up to {@code limit} chunks from this one on, ascending. */
    LongStream chunksFrom(long first, int limit) {
        var chunks = LongStream.builder();
        try (var entries = db.newIterator()) {
            entries.seek(key(first));
            for (int left = limit; left > 0 && entries.isValid(); left--, entries.next()) {
                byte[] key = entries.key();
                if (key[0] != CHUNK_PREFIX) {
                    break;
                }
                chunks.add(ByteBuffer.wrap(key, 1, 8).getLong());
            }
            entries.status();
        } catch (RocksDBException e) {
            throw failed(e);
        }
        return chunks.build();
    }

    private static byte[] key(long chunk) {
        return ByteBuffer.allocate(9).put(CHUNK_PREFIX).putLong(chunk).array();
    }

    private static byte[] pageKey(long chunk, long epoch, int page) {
        return ByteBuffer.allocate(18)
                .put(PAGE_PREFIX)
                .putLong(chunk)
                .putLong(epoch)
                .put((byte) page)
                .array();
    }

    private static IllegalStateException failed(RocksDBException e) {
        return new IllegalStateException("the index failed: " + e.getMessage(), e);
    }

    private void closeOptions() {
        noLog.close();
        options.close();
        bloom.close();
        cache.close();
    }

    @Override
    public void close() {
        db.close();
        closeOptions();
    }
}
