/**
 * The simulator of the whole system. It runs real mounts, storage nodes and metadata servers in one
 * JVM, under a seeded scheduler and in virtual time. docs/SIMULATOR.md explains how it works and
 * how to extend it; {@link org.keelfs.it.system.Simulation} is the place to start reading.
 */
@NullMarked
package org.keelfs.it.system;

import org.jspecify.annotations.NullMarked;
