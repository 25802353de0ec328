package org.keelfs.client.data;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.keelfs.base.Deadlines;
import org.keelfs.buffer.BufferPool;
import org.keelfs.client.disk.CachedChunks;
import org.keelfs.client.pack.PackReader;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.crypto.SectorCipher;

/**
 * The objects that the classes of this package share. {@link BufferedFileData} creates them once.
 *
 * @param workers run decryption for read-ahead and write-back; their tasks may block
 * @param ciphertexts buffers for encrypted runs
 * @param deadlines the deadlines of operations
 */
record DataParts(
        ChunkIo io,
        CachedChunks cached,
        PackReader packs,
        ChunkKeys keys,
        SectorCipher cipher,
        CleanCache cache,
        PagePool pool,
        RunSplitter splitter,
        Executor workers,
        BufferPool ciphertexts,
        DirtyLimit dirtyLimit,
        Deadlines deadlines) {
    /** The timeout of an operation. */
    long timeoutNs() {
        return deadlines.timeoutMs() * 1_000_000;
    }

    /** {@link ChunkIo#openEach} for writers. */
    List<CompletableFuture<ChunkIo.LookupResult>> openForWrites(List<ChunkIo.ChunkLookup> wants) {
        var opened =
                io.openEach(wants).stream()
                        .map(each -> each.thenCompose(packs::beforeWrites))
                        .toList();
        ChunkIo.ChunkLookup only = wants.size() == 1 ? wants.getFirst() : null;
        if (only != null && only.chunkIndex() == 0 && only.wrappedKey() != null) {
            io.spares().onFirstChunk(only.inode(), keys::newWrapped, System.nanoTime());
        }
        return opened;
    }

    Waits waits() {
        return new Waits(deadlines);
    }
}
