package org.keelfs.it.bench;

import java.util.List;
import org.keelfs.it.bench.BenchCluster.Cost;

/**
 * The results of {@link PackBench}.
 *
 * @param emptyPut the cost of a command without any bytes
 * @param packing of a file with three replicas, to 4+2
 * @param replicasSeconds to read this file through the mount, before the packing
 * @param outages of the packed file, by the number of lost nodes
 */
record PackFigures(
        Cost emptyPut,
        List<Transfer> transfers,
        Cost packing,
        double replicasSeconds,
        List<Outage> outages,
        FlameGraph putProfile,
        FlameGraph getProfile) {

    /** One file, stored and read back. */
    record Transfer(String form, String contents, Cost put, Cost get, long diskBytes) {}

    /** The reads while nodes are lost, and the healing afterwards. */
    record Outage(Cost get, double mountSeconds, BenchCluster.Healing healing) {}
}
