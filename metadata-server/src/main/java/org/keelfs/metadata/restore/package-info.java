/**
 * Takes backups of the database, notices when the server runs on an older copy, and keeps it from
 * doing harm with that copy.
 *
 * <p>{@link BackupService} sends the backups that {@link Checkpoints} makes, and {@link
 * BackupHolds} keeps the chunks that they refer to. {@link LogMarks} leaves signed log positions
 * with the storage nodes. If a node shows one that the database does not know, {@link
 * JumpTransaction} skips all ids that may have been used since the copy was made.
 */
@NullMarked
package org.keelfs.metadata.restore;

import org.jspecify.annotations.NullMarked;
