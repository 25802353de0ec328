/** Asks the metadata server what has changed in a volume, and decrypts the names. */
@NullMarked
package org.keelfs.client.changes;

import org.jspecify.annotations.NullMarked;
