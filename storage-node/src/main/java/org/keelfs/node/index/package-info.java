/**
 * The storage node's index, which records the state of each chunk and where its sectors are in the
 * log. {@link ChunkIndex} is the entry point. It caches a {@code ChunkEntry} per recently used
 * chunk, and persists the entries in RocksDB through {@code IndexFile}. An entry maps sectors to
 * log locations with {@code PagedRuns}, and {@link ChunkFamilies} lets a chunk and its copies share
 * stored sectors. No other package of this module uses RocksDB.
 */
@NullMarked
package org.keelfs.node.index;

import org.jspecify.annotations.NullMarked;
