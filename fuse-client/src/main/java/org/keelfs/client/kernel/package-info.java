/** Keeps the caches of the kernel consistent with the leases. */
@NullMarked
package org.keelfs.client.kernel;

import org.jspecify.annotations.NullMarked;
