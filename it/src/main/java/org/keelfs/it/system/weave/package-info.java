/**
 * Rewrites (weaves) the bytecode of the JDK and of the product, so that the simulator controls
 * threads, clocks, random numbers and disks. {@code Redirections} lists what is changed, {@code
 * ClassWeaver} changes one class, and {@link Weaver} caches the results in jars. A {@link
 * ProductVariant} adds a deliberate bug, to show that the simulator finds it.
 */
@NullMarked
package org.keelfs.it.system.weave;

import org.jspecify.annotations.NullMarked;
