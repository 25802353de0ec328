package org.keelfs.schema;

import org.keelfs.model.ChunkId;

/**
 * One position of a chunk map.
 *
 * @param filled value of {@link Counter#REMOVAL} when the chunk was put there
 */
public record ChunkMapEntry(long index, ChunkId chunk, long filled) {}
