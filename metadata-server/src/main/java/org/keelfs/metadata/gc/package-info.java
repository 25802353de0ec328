/**
 * Garbage collection: frees the chunks of deleted files.
 *
 * <p>{@link RemovalDriver} completes deletions and truncations in the tables, in small steps.
 * {@link Garbage} then instructs the storage nodes to delete the unreferenced chunks, after {@link
 * Fencer} has fenced those that an evicted session could still write. {@link ChunkReports} finds
 * the orphans among the chunks that nodes report.
 */
@NullMarked
package org.keelfs.metadata.gc;

import org.jspecify.annotations.NullMarked;
