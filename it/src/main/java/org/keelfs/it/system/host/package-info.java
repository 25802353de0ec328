/**
 * The simulated hardware and operating system: threads, processes, clocks, disks and the network.
 */
@NullMarked
package org.keelfs.it.system.host;

import org.jspecify.annotations.NullMarked;
