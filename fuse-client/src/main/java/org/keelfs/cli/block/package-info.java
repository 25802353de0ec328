/** The command {@code block}: block devices. */
@NullMarked
package org.keelfs.cli.block;

import org.jspecify.annotations.NullMarked;
