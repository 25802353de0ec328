/** Tests across releases: kept stores, and rolling upgrades. */
@NullMarked
package org.keelfs.it.release;

import org.jspecify.annotations.NullMarked;
