/**
 * A deterministic simulator for the replication protocol. One seed determines the schedule, the
 * faults and the workload, so that every run can be reproduced.
 *
 * <p>{@link SimCluster} sets up a run from {@link SimOptions}. Its clients ({@link SimClient}),
 * storage nodes ({@link SimNode}) and metadata server ({@link SimMetadata}) drive the production
 * state machines, and exchange messages over a {@link SimNetwork} in the virtual time of a {@link
 * SimScheduler}. {@link Fault} injects faults, and {@link Workload} chooses the operations, whose
 * history is checked at the end. {@link SimRules} creates the state machines, so that a mutant can
 * substitute a broken one.
 */
@NullMarked
package org.keelfs.it.sim;

import org.jspecify.annotations.NullMarked;
