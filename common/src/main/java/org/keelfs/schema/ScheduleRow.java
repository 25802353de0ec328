package org.keelfs.schema;

/**
 * The schedule of a volume's snapshots.
 *
 * @param keep periods and counts, as "15m:8,1h:24"
 * @param failure why the last attempt made no snapshot; empty: it made one
 */
public record ScheduleRow(int volume, String keep, String failure) {}
