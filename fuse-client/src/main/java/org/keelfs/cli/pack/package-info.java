/** Commands that pack the files of a volume, and show their packs. */
@NullMarked
package org.keelfs.cli.pack;

import org.jspecify.annotations.NullMarked;
