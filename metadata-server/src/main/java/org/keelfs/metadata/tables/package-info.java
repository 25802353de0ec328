/**
 * Implements the metadata tables as sorted keys and values, in memory or in a store.
 *
 * <p>{@link StoredTables} maps rows onto a {@link KeySpace}, using {@link Keys} for the keys and
 * {@link RowMessages} for the values. Key spaces stack: an {@link Overlay} collects the changes of
 * one log record, and {@link LayeredKeys} adds snapshots by saving a row's old version in {@link
 * PastRows} before it changes. The old rows that one snapshot keeps are called its layer.
 */
@NullMarked
package org.keelfs.metadata.tables;

import org.jspecify.annotations.NullMarked;
