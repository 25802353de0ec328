package org.keelfs.client.pack;

import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;

/**
 * Options for converting chunks to erasure-coded chunks (packs).
 *
 * @param lz4 whether to compress. Servers then see how well a chunk compresses
 * @param dedup whether equal chunks share a pack. Servers then see which of these chunks are equal
 * @param bytesMin a chunk with less data keeps its replicas, unless they overlay a pack
 * @param diskClass for the fragments; NONE for the class of the volume
 */
public record PackOptions(
        ErasureCode code, boolean lz4, boolean dedup, long bytesMin, DiskClass diskClass) {}
