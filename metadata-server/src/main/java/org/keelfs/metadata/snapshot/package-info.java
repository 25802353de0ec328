/**
 * Creates, lists, schedules and deletes the snapshots of volumes (DESIGN, "Snapshots"), and reports
 * changes.
 *
 * <p>{@link SnapshotService} serves the requests. {@link SnapshotMaker} pauses the writers and
 * records a snapshot, {@link SnapshotDeletions} removes one in small steps, and {@link
 * SnapshotScheduler} calls both according to each volume's {@link SnapshotSchedule}. {@link
 * ChangeService} serves the differences between snapshots from {@link DiffPage}, and live change
 * events from {@link Watches}.
 */
@NullMarked
package org.keelfs.metadata.snapshot;

import org.jspecify.annotations.NullMarked;
