/** The command {@code volume}: volumes, their passwords and their members. */
@NullMarked
package org.keelfs.cli.volume;

import org.jspecify.annotations.NullMarked;
