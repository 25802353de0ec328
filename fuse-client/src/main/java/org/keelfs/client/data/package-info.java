/**
 * The mount's data path: it caches the contents of files, buffers writes, and encrypts and decrypts
 * sectors on their way to and from the storage nodes. Callers use {@link FileData}, which {@link
 * BufferedFileData} implements, and they are responsible for leases, sizes and permissions. The
 * unit of caching is the 4 KiB sector, and the unit of transfer is a run of consecutive sectors
 * within one chunk.
 *
 * <p>Each file's cached sectors are in a {@code FilePages}, grouped into {@code PageBlock}s of 64.
 * Their bytes are in off-heap pages (called frames in the code) from the {@code PagePool}, which
 * {@code CleanCache} allocates and reclaims.
 *
 * <p>On a write, {@code WriteBuffer} copies the bytes into pages and marks them dirty, and {@code
 * DirtyLimit} throttles writers to the speed of the network. {@code Flusher} decides when to write
 * back, and {@code RunSender} encrypts the dirty runs and sends them through {@code ChunkIo}, the
 * quorum layer.
 *
 * <p>On a read, {@code Fetcher} loads and decrypts the missing sectors, and {@code ReadAhead}
 * decides how far to read ahead of a sequential reader. {@code RangeEraser} implements truncation
 * and hole punching, and {@code DataSeeker} implements SEEK_DATA and SEEK_HOLE.
 */
@NullMarked
package org.keelfs.client.data;

import org.jspecify.annotations.NullMarked;
