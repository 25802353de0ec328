package org.keelfs.schema;

import org.keelfs.model.ChunkId;

/**
 * One entry of a file's chunk map, which says which chunk is stored at a chunk index.
 *
 * @param filled value of {@link Counter#REMOVAL} when the chunk was put there
 */
public record ChunkMapEntry(long index, ChunkId chunk, long filled) {}
