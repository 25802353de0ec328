package org.keelfs.it.sim;

import java.util.List;
import java.util.TreeMap;

/** The read cache and the snapshots of a mount on a shared device. */
final class SimDeviceMount {
    private final SimClient client;
    private final SimCluster cluster;

    /** Values of the first chunk, by sector. They outlive leases and sessions. */
    private final TreeMap<Integer, Long> cached = new TreeMap<>();

    /** The inode's version at the last lease grant. */
    private long version;

    SimDeviceMount(SimClient client) {
        this.client = client;
        this.cluster = client.cluster;
    }

    void onGranted(long inodeVersion) {
        if (inodeVersion != version) {
            cached.clear();
        }
        version = inodeVersion;
    }

    /**
     * Serves a read from the cache, and returns false if the nodes have to be asked instead. The
     * caller must hold the lease.
     */
    boolean answersFromCache(SimOperation read) {
        var values = List.copyOf(cached.subMap(read.run.first(), read.run.end()).values());
        boolean hit =
                read.kind == SimOperation.Kind.READ
                        && values.size() == read.run.count()
                        && client.leaseIsValid();
        read.version = version;
        if (hit) {
            cluster.counts.cachedReads++;
            client.answer(read, values);
        }
        return hit;
    }

    void onRead(SimOperation read, List<Long> values) {
        for (int i = 0; i < values.size() && read.version == version; i++) {
            cached.put(read.run.first() + i, values.get(i));
        }
    }

    /** Freezes all chunks, then clones them. The lease stays while the operation runs. */
    void snapshot(SimOperation snapshot) {
        int first = snapshot.cloned.size() / cluster.options.sectors;
        int count = cluster.rules.chunksUnderOneLease(cluster.options.chunks);
        freeze(snapshot, first, first, first + count);
    }

    private void freeze(SimOperation snapshot, int index, int first, int end) {
        if (index == end) {
            cloneChunk(snapshot, first, end);
        } else {
            client.opener().freeze(index, () -> freeze(snapshot, index + 1, first, end));
        }
    }

    /** A command for each chunk: a large device does not fit into one. */
    private void cloneChunk(SimOperation snapshot, int index, int end) {
        var session = client.session();
        client.opener().forget();
        client.<List<Long>>ask(
                reply ->
                        cluster.metadata.cloneFile(
                                session,
                                index,
                                cloned -> reply.accept(cloned ? valuesOf(index) : List.of())),
                values -> {
                    snapshot.cloned.addAll(values);
                    if (values.isEmpty()) {
                        client.end(snapshot);
                    } else if (index + 1 < end) {
                        cloneChunk(snapshot, index + 1, end);
                    } else if (end < cluster.options.chunks) {
                        client.leave();
                        client.again(snapshot);
                    } else {
                        cluster.history.snapshot(snapshot.begunAt, snapshot.cloned);
                        cluster.counts.snapshots++;
                        client.end(snapshot);
                    }
                });
    }

    private List<Long> valuesOf(int index) {
        return cluster.metadata.device().frozenValues(index);
    }
}
