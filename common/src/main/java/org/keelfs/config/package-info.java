/** Documented settings, and the files that they name. */
@NullMarked
package org.keelfs.config;

import org.jspecify.annotations.NullMarked;
