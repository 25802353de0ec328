/** Listings, delegations and prefetch of directories. */
@NullMarked
package org.keelfs.client.directory;

import org.jspecify.annotations.NullMarked;
