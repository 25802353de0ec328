/**
 * The program behind {@code scripts/chaos}: workloads check their data on a real cluster while its
 * servers fail. {@code ChaosFault} lists the faults, and {@code ChaosRun} lists the workloads.
 */
@NullMarked
package org.keelfs.it.chaos;

import org.jspecify.annotations.NullMarked;
