package org.keelfs.client.pack;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.DiskClass;
import org.keelfs.schema.PackRow;
import org.keelfs.wire.proto.MetadataProto.Replica;

/**
 * Where the bytes of a chunk are stored: in replicas, in an erasure-coded chunk (pack), or in both
 * if it was written after being packed.
 *
 * @param replicas names of the nodes; empty if the chunk is packed or absent
 * @param pack the chunk's pack, or null if it has none
 * @param fragmentNodes names of the nodes, in the order of the fragments
 * @param classes the disk class of each of these nodes that has one
 */
public record ChunkPlaces(
        List<String> replicas,
        @Nullable PackRow pack,
        List<String> fragmentNodes,
        Map<String, String> classes) {
    static ChunkPlaces of(List<Replica> replicas, @Nullable PackRow pack, List<Replica> fragments) {
        Map<String, String> classes = new TreeMap<>();
        Stream.concat(replicas.stream(), fragments.stream())
                .filter(node -> node.getDiskClassValue() != 0)
                .forEach(
                        node ->
                                classes.put(
                                        node.getName(),
                                        DiskClass.of(node.getDiskClassValue()).toString()));
        return new ChunkPlaces(
                replicas.stream().map(Replica::getName).toList(),
                pack,
                fragments.stream().map(Replica::getName).toList(),
                classes);
    }
}
