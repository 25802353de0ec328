/**
 * Rewrites the bytecode of the JDK and of the product, so that the simulator controls threads,
 * clocks, random numbers and disks.
 */
@NullMarked
package org.keelfs.it.system.weave;

import org.jspecify.annotations.NullMarked;
