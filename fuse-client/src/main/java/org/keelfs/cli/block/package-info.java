/** The command {@code block}, which manages block devices and serves them over NBD. */
@NullMarked
package org.keelfs.cli.block;

import org.jspecify.annotations.NullMarked;
