package org.keelfs.it.chaos;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.keelfs.it.cluster.Cluster;

/**
 * A volume that workloads use.
 *
 * @param mounts the workloads' mount points, followed by the fresh one for the final check
 * @param login the environment of its owner's commands, or empty to run them as the administrator
 */
record ChaosVolume(String name, List<Path> mounts, Map<String, String> login) {
    /** The volume that {@code scripts/up} makes. */
    static ChaosVolume main(Cluster cluster) {
        var mounts = IntStream.rangeClosed(1, ChaosCluster.FRESH_MOUNT).mapToObj(cluster::mount);
        return new ChaosVolume("main", mounts.toList(), Map.of());
    }

    /** The mount point of a mount, counted from 1. */
    Path mount(int number) {
        return mounts.get(number - 1);
    }

    /** Follows the name of a workload in messages. */
    String suffix() {
        return login.isEmpty() ? "" : " in the private volume";
    }
}
