/**
 * Exports directory trees as tar streams, imports them into a volume, and restores them from
 * snapshots.
 *
 * <p>{@link SnapshotExport} writes a whole snapshot, or the changes that {@code ChangePlan}
 * selects, through {@code ExportWriter} and {@code TarWriter}. {@link TreeImport} reads entries
 * from a {@code TreeSource} (a tar stream or a local directory) and creates them with {@code
 * TreeWriter}, while {@code Mirror} tracks which snapshot the target directory is a copy of. {@link
 * TreeRestore} walks a snapshot and has {@code FileRestore} clone its files into the live volume.
 * All three report progress and failed entries to a {@link TransferReport}.
 */
@NullMarked
package org.keelfs.client.transfer;

import org.jspecify.annotations.NullMarked;
