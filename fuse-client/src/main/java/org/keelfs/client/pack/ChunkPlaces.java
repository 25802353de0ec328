package org.keelfs.client.pack;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.schema.PackRow;

/**
 * Where the bytes of a chunk are stored: in replicas, in an erasure-coded chunk (pack), or in both
 * if it was written after being packed.
 *
 * @param replicas names of the nodes; empty if the chunk is packed or absent
 * @param pack the chunk's pack, or null if it has none
 * @param fragmentNodes names of the nodes, in the order of the fragments
 */
public record ChunkPlaces(
        List<String> replicas, @Nullable PackRow pack, List<String> fragmentNodes) {}
