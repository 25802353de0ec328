/** The commands {@code export}, {@code import} and {@code batch}: whole trees, without a mount. */
@NullMarked
package org.keelfs.cli.transfer;

import org.jspecify.annotations.NullMarked;
