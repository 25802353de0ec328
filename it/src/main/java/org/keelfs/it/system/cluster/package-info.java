/** Starts the real servers, mounts and commands on simulated hosts, and injects faults. */
@NullMarked
package org.keelfs.it.system.cluster;

import org.jspecify.annotations.NullMarked;
