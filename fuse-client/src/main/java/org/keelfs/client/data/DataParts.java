package org.keelfs.client.data;

import java.util.concurrent.Executor;
import org.keelfs.buffer.BufferPool;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.crypto.SectorCipher;

/**
 * Objects that the classes of this package share. {@link BufferedFileData} makes them once.
 *
 * @param workers run decryption for read-ahead and write-back; their tasks may wait
 * @param ciphertexts buffers of encrypted runs
 * @param timeoutNs of an operation
 */
record DataParts(
        ChunkIo io,
        ChunkKeys keys,
        SectorCipher cipher,
        CleanCache cache,
        FramePool pool,
        RunSplitter splitter,
        Executor workers,
        BufferPool ciphertexts,
        long timeoutNs) {}
