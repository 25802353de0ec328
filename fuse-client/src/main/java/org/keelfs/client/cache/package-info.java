/**
 * Caches of inode attributes, directory entries and negative entries. They are filled under leases,
 * and invalidated when the metadata server recalls a lease.
 */
@NullMarked
package org.keelfs.client.cache;

import org.jspecify.annotations.NullMarked;
