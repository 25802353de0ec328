/** Composition root of the metadata server. */
@NullMarked
package org.keelfs.metadata;

import org.jspecify.annotations.NullMarked;
