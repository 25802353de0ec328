/**
 * Changes of the tables that belong to no single feature: sessions, chunks and nodes. Each one
 * applies all or nothing.
 */
@NullMarked
package org.keelfs.metadata.transaction;

import org.jspecify.annotations.NullMarked;
