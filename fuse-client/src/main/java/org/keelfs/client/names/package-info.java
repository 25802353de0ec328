/** Encrypts the names, link targets and user attributes of a private volume. */
@NullMarked
package org.keelfs.client.names;

import org.jspecify.annotations.NullMarked;
