/**
 * Checks directory entries, chunk rows and replicas against each other, and repairs them.
 *
 * <p>{@link Fsck} starts a {@link CheckRun} when an administrator requests one. The run checks the
 * database with {@link TableCheck}, the replicas with {@link ReplicaCheck}, and the fragments of
 * erasure-coded chunks (packs) with {@link FragmentCheck}, and collects each {@link Finding} in a
 * {@link Report}. The same machinery also runs automatically: {@link AntiEntropy} catches up nodes
 * that missed writes, and {@link ReplicaSearch} locates the chunks after the database was restored
 * from a backup.
 */
@NullMarked
package org.keelfs.metadata.fsck;

import org.jspecify.annotations.NullMarked;
