/**
 * Implements {@code scripts/chaos}, in which workloads verify their data on a real cluster while
 * faults are injected into its servers. {@code ChaosFault} lists the faults, and {@code ChaosRun}
 * lists the workloads.
 */
@NullMarked
package org.keelfs.it.chaos;

import org.jspecify.annotations.NullMarked;
