/**
 * Benchmarks that compare Keelfs mounts with other file systems, and an in-memory file system to
 * compare against.
 */
@NullMarked
package org.keelfs.it.bench;

import org.jspecify.annotations.NullMarked;
