/**
 * Simulates failovers of the metadata servers. The services of a server, its layers and entries,
 * and the leases of a mount are the classes of the product. Raft, connections, storage nodes and
 * the rest of a mount are models (docs/TESTING.md, "The simulator").
 */
@NullMarked
package org.keelfs.it.sim.failover;

import org.jspecify.annotations.NullMarked;
