package org.keelfs.client.quorum;

import java.util.List;

/**
 * A part of a file's chunk map. Equal pages have the same chunks in the same positions.
 *
 * @param indexes of the chunks, ascending
 * @param digest of their ids, in hexadecimal
 * @param beginsOverPack whether the first chunk has replicas that overlay a pack
 */
public record ChunkMapPage(List<Long> indexes, String digest, boolean beginsOverPack) {}
