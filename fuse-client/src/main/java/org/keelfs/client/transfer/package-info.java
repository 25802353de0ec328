/** Exports, imports and restores whole trees. */
@NullMarked
package org.keelfs.client.transfer;

import org.jspecify.annotations.NullMarked;
