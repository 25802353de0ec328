/**
 * Transactions on the metadata tables that belong to no single feature: those on sessions, chunks
 * and nodes. Each one is applied atomically.
 */
@NullMarked
package org.keelfs.metadata.transaction;

import org.jspecify.annotations.NullMarked;
