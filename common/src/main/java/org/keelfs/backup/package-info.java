/** The file format of a metadata backup, and the interface through which a command restores one. */
@NullMarked
package org.keelfs.backup;

import org.jspecify.annotations.NullMarked;
