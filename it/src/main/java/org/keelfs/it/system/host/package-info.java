/**
 * The simulated hardware and operating system: threads, processes, clocks, disks and the network.
 *
 * <p>{@link SeededScheduler} runs all threads one at a time in virtual time, and {@link Preemption}
 * decides where they are interrupted. Each thread belongs to a {@link VirtualProcess} on a {@link
 * VirtualHost}, which has its own clocks and {@link VirtualDisk}; a {@link VirtualNetwork} connects
 * the hosts. The instrumented product reaches all this through {@link HostCalls}. {@link Choices}
 * derives the settings of a run from its seed, and {@link Journal} records its events.
 */
@NullMarked
package org.keelfs.it.system.host;

import org.jspecify.annotations.NullMarked;
