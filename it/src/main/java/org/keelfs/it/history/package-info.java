/**
 * Checks whether the system calls that test programs made on several mounts are linearizable.
 *
 * <p>{@link CallLog} parses the log of each program into {@link RecordedCall} values, and {@link
 * HistoryCheck} groups them by object. For each object, {@link ObjectChecker} searches for an order
 * that its {@link ObjectModel} allows. {@link LossyModel} accounts for the unsynced changes that a
 * killed or paused mount may lose, and {@link ExcusingChecker} for the known limitations of the
 * kernel.
 */
@NullMarked
package org.keelfs.it.history;

import org.jspecify.annotations.NullMarked;
