/** The commands {@code put}, {@code get}, {@code ls}, {@code du} and {@code access}. */
@NullMarked
package org.keelfs.cli.files;

import org.jspecify.annotations.NullMarked;
