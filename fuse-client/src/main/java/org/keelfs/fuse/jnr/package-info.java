/** The adapter for jnr-fuse, which only converts requests and replies. */
@NullMarked
package org.keelfs.fuse.jnr;

import org.jspecify.annotations.NullMarked;
