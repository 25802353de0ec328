/**
 * Starts the real servers, mounts and commands on simulated hosts, and injects faults. {@link
 * SimulatedCluster} creates a {@link ServerHost} for each metadata server and storage node, and a
 * {@link MountHost} for each mount. {@link FaultInjector} applies the faults of {@link FaultKind}
 * to these hosts.
 */
@NullMarked
package org.keelfs.it.system.cluster;

import org.jspecify.annotations.NullMarked;
