/** The entry point of the command line. The commands are in the subpackages. */
@NullMarked
package org.keelfs.cli;

import org.jspecify.annotations.NullMarked;
