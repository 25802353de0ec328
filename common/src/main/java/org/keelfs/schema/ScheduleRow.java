package org.keelfs.schema;

/**
 * The schedule of a volume's snapshots.
 *
 * @param keep periods and counts, as "15m:8,1h:24"
 * @param failure why the last attempt produced no snapshot; empty if it succeeded
 */
public record ScheduleRow(int volume, String keep, String failure) {}
